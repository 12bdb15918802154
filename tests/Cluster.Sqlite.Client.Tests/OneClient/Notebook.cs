using Microsoft.EntityFrameworkCore;

namespace Cluster.Sqlite.Client.Tests.OneClient;

internal sealed class Notebook(DbContextOptions<Notebook> options) : DbContext(options)
{
    public DbSet<Note> Notes => Set<Note>();
}

internal sealed class Note
{
    public int Id { get; set; }

    public string Text { get; set; } = "";
}
