using Microsoft.Extensions.DependencyInjection;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Lets a context that a ClusterClient configured take that client's kind of connection string, as from `dotnet ef`.</summary>
/// <param name="translate">Gives the provider's string for the context's database.</param>
/// <param name="lack">Says what to configure, for a context that has no connection string yet.</param>
internal sealed class ClientDatabase(Func<string, string> translate, string? lack = null) : IDbContextOptionsExtension
{
    public DbContextOptionsExtensionInfo Info => field ??= new Description(this);

    public string? Lack => lack;

    public string Translate(string connectionString) => translate(connectionString);

    public void ApplyServices(IServiceCollection services)
    {
    }

    public void Validate(IDbContextOptions options)
    {
    }

    private sealed class Description(ClientDatabase database) : DbContextOptionsExtensionInfo(database)
    {
        public override bool IsDatabaseProvider => false;

        public override string LogFragment => "";

        public override int GetServiceProviderHashCode() => 0;

        public override bool ShouldUseSameServiceProvider(DbContextOptionsExtensionInfo other) => other is Description;

        public override void PopulateDebugInfo(IDictionary<string, string> debugInfo)
        {
        }
    }
}
