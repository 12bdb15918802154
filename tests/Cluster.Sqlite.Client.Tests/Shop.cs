using System.ComponentModel.DataAnnotations;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Sqlite.Client.Tests;

/// <summary>A model with two levels of collections, generated keys and a concurrency token.</summary>
internal sealed class Shop(DbContextOptionsBuilder options) : DbContext(options.Options)
{
    public DbSet<Order> Orders => Set<Order>();

    public DbSet<Line> Lines => Set<Line>();

    public IQueryable<Order> Newest(int count) => Orders.OrderByDescending(order => order.Id).Take(count)
        .Include(order => order.Lines).ThenInclude(line => line.Notes).AsSplitQuery();

    public static Shop At(string connectionString) => new(new DbContextOptionsBuilder().UseClusterSqlite(connectionString));

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.Entity<Line>().ToTable(table => table.HasCheckConstraint("named", "Product <> ''"));

    internal sealed class Order
    {
        public int Id { get; set; }

        [ConcurrencyCheck]
        public int Version { get; set; }

        public List<Line> Lines { get; init; } = [];
    }

    internal sealed class Line
    {
        public int Id { get; set; }

        public int OrderId { get; set; }

        public string Product { get; set; } = "tea";

        public List<Note> Notes { get; init; } = [];
    }

    internal sealed class Note
    {
        public int Id { get; set; }

        public int LineId { get; set; }
    }
}
