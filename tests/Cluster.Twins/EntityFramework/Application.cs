using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Sqlite.Migrations.Internal;

namespace Cluster.Twins.EntityFramework;

/// <summary>Two instances on one database. The first pools its contexts. The second does not, and has the newer model.</summary>
internal sealed class Application
{
    public const int Pooled = 0;

    private readonly PooledDbContextFactory<Shop> _pool;
    private readonly DbContextOptions<NewShop> _newer;

    private Application(Action<DbContextOptionsBuilder, int> configure)
    {
        var (older, newer) = (new DbContextOptionsBuilder<Shop>(), new DbContextOptionsBuilder<NewShop>());
        configure(older, 0);
        configure(newer.ReplaceService<IHistoryRepository, OwnHistory>(), 1);

        // With one context and one request at a time, it is known which session a request gets.
        _pool = new(older.Options, poolSize: 1);
        _newer = newer.Options;
        using var first = Open(Pooled);
        first.Database.EnsureCreated();
        first.Database.ExecuteSqlRaw(NewShop.Migration);
    }

    /// <summary>Each instance has another connection string, and so its own pool of connections, as two processes do.</summary>
    public static Application OnFile(string path) => new((options, instance) =>
        options.UseSqlite(new SqliteConnectionStringBuilder { DataSource = path, DefaultTimeout = 30 + instance }.ToString()));

    public static Application OnCluster(Servers servers, string database, string keys = "") => new((options, instance) =>
        options.UseClusterSqlite($"{servers.Sql(database, instance)};Default Timeout={30 + instance}{keys}"));

    public static Application On(string connectionString) => new((options, instance) =>
        options.UseClusterSqlite($"{connectionString};Default Timeout={2 + instance}"));

    public Shop Open(int instance) => instance == Pooled ? _pool.CreateDbContext() : new NewShop(_newer);

    public string HistoryScript()
    {
        using var newer = Open(1);
        return newer.GetService<IHistoryRepository>().GetCreateScript();
    }

    public void Delete()
    {
        using var last = Open(1);
        last.Database.EnsureDeleted();
    }

    [SuppressMessage("Usage", "EF1001", Justification = "Applications change the history table in this way.")]
    private sealed class OwnHistory(HistoryRepositoryDependencies dependencies) : SqliteHistoryRepository(dependencies)
    {
        protected override string TableName => "Applied";
    }
}
