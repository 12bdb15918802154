using System.Diagnostics.CodeAnalysis;
using Cluster.Client;
using Cluster.Sqlite.Client.Tests.OneClient;
using Cluster.TestSupport;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Sqlite.Migrations.Internal;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Client.Tests.EntityFrameworkCore;

[Collection(nameof(TestNode))]
[SuppressMessage("Usage", "EF1001", Justification = "Applications change the history table in this way.")]
public sealed class RedirectionTests(TestNode node) : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly string _database = node.NewDatabase();
    private readonly List<string> _warnings = [];

    private string File => $"Data Source={_folder.Path}/app.db";

    [Fact]
    public void The_last_connection_decides_between_a_file_and_the_cluster()
    {
        using var memory = new SqliteConnection("Data Source=:memory:");
        memory.Open();
        Works<ClusterSqliteConnection>(Options().UseSqlite(File).UseClusterSqlite(_database));
        Works<SqliteConnection>(Options().UseClusterSqlite(File));
        Works<SqliteConnection>(Options().UseClusterSqlite(_database).UseSqlite(File));
        Works<SqliteConnection>(Options().UseClusterSqlite(_database).UseSqlite(memory));
        Works<ClusterSqliteConnection>(Options().UseClusterSqlite(_database).UseSqlite(sqlite => sqlite.CommandTimeout(80)));

        static void Works<T>(DbContextOptionsBuilder options)
        {
            using var db = new Shop(options);
            Assert.IsType<T>(db.Database.GetDbConnection());
            db.Database.EnsureCreated();
            db.Add(new Shop.Order { Lines = [new() { Notes = [new(), new()] }] });
            db.SaveChanges();
            Assert.Equal(2, db.Newest(1).AsNoTracking().Single().Lines[0].Notes.Count);
        }
    }

    [Fact]
    public void An_earlier_history_repository_is_dropped_with_a_warning_but_serves_a_file_and_the_client()
    {
        using var client = new ClusterClient($"Hosts={node.Host}");
        Assert.Equal("Id", KeyOfHistory(WithOwn().UseClusterSqlite(File)));
        Assert.Equal("Id", KeyOfHistory(WithOwn().UseClusterSqlite(client, Service.NewName()), isLockless: true));
        Assert.Equal("Id", KeyOfHistory(Options().UseClusterSqlite(node.NewDatabase()).ReplaceService<IHistoryRepository, OwnHistory>()));
        Assert.DoesNotContain(_warnings, line => line.Contains("dropped"));

        Assert.Equal("MigrationId", KeyOfHistory(WithOwn().UseClusterSqlite(_database), isLockless: true));
        Assert.Single(_warnings, line => line.Contains("dropped OwnHistory, the application's IHistoryRepository"));

        DbContextOptionsBuilder WithOwn() => Options().ReplaceService<IHistoryRepository, OwnHistory>();
    }

    [Fact]
    public void A_replacement_that_names_the_providers_class_serves_before_and_after_the_call()
    {
        Assert.Equal("Id", KeyOfHistory(Replace(Options()).UseClusterSqlite(_database)));
        Assert.Equal("Id", KeyOfHistory(Replace(Options().UseClusterSqlite(node.NewDatabase()))));
        Assert.Equal("Id", KeyOfHistory(Replace(Options()).UseClusterSqlite(File)));

        static DbContextOptionsBuilder Replace(DbContextOptionsBuilder options) =>
            options.ReplaceService<IHistoryRepository, SqliteHistoryRepository, OwnHistory>();
    }

    [Fact]
    public void An_internal_service_provider_is_refused_by_its_name()
    {
        using var services = new ServiceCollection().AddEntityFrameworkSqlite().BuildServiceProvider();
        var options = Options().UseInternalServiceProvider(services).UseClusterSqlite(_database);
        Assert.Contains("excludes UseInternalServiceProvider", Assert.Throws<InvalidOperationException>(() => new Shop(options)).Message);
    }

    [Fact]
    public void A_pooled_context_keeps_its_session_with_the_option_or_the_client_and_otherwise_warns()
    {
        using var client = new ClusterClient($"Hosts={node.Host}");
        Assert.Equal([1, 0], AfterPool(options => options.UseClusterSqlite(File)));
        Assert.Equal([1, 0], AfterPool(options => options.UseClusterSqlite(client, Service.NewName())));
        Assert.Equal([1, 0], AfterPool(options => options.UseClusterSqlite(_database + ";Create=true;Keep Sessions=true")));
        Assert.Empty(_warnings);

        Assert.Equal([0, 1], AfterPool(options => options.UseClusterSqlite(_database + ";Create=true")));
        Assert.Contains("Keep Sessions=true", Assert.Single(_warnings));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_kept_session_takes_no_transaction_to_the_contexts_next_user(bool isOfSql)
    {
        var pool = PoolOf(_database);
        using (var first = pool.CreateDbContext())
        {
            first.Database.ExecuteSqlRaw("CREATE TABLE t(v)");
            if (isOfSql) first.Database.ExecuteSqlRaw("BEGIN");
            else first.Database.BeginTransaction();
            first.Database.ExecuteSqlRaw("INSERT INTO t VALUES(1)");
        }

        using var next = pool.CreateDbContext();
        next.Database.ExecuteSqlRaw("INSERT INTO t VALUES(2)");
        using var other = TestNode.Open(_database);
        Assert.Equal([2], other.Query<int>("SELECT v FROM t"));
    }

    [Fact]
    public void The_next_user_of_a_pooled_context_learns_once_that_its_temporary_tables_are_lost()
    {
        using var relay = new Relay(node.Address);
        var pool = PoolOf(_database + relay.Setting);
        using (var first = pool.CreateDbContext())
        {
            first.Database.ExecuteSqlRaw("CREATE TEMP TABLE t(v)");
            relay.DropReply("INSERT");
            Assert.Throws<ClusterSqliteException>(() => first.Database.ExecuteSqlRaw("INSERT INTO t VALUES(1)"));
        }

        using var next = pool.CreateDbContext();
        Assert.Contains("temporary objects", Assert.Throws<ClusterSqliteException>(() => next.Database.ExecuteSqlRaw("SELECT 1")).Message);
        next.Database.ExecuteSqlRaw("SELECT 1");
    }

    [Fact]
    [Trait("Tier", "2")] // It waits out the timeout.
    public void A_statement_that_takes_too_long_names_the_setting()
    {
        using var db = TestNode.Open(_database + ";Local Reads=false");
        const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n";
        Assert.Contains("Default Timeout", Assert.Throws<ClusterSqliteException>(() => db.Execute(Endless, commandTimeout: 1)).Message);
    }

    public void Dispose()
    {
        SqliteConnection.ClearAllPools();
        _folder.Dispose();
    }

    private static PooledDbContextFactory<DbContext> PoolOf(string database) =>
        new(new DbContextOptionsBuilder<DbContext>().UseClusterSqlite(database + ";Create=true;Keep Sessions=true").Options);

    private static string KeyOfHistory(DbContextOptionsBuilder options, bool isLockless = false)
    {
        using var db = new Library(options);
        db.Database.Migrate();
        if (isLockless) db.AssertMigratedOnce();
        return db.Database.SqlQueryRaw<string>("SELECT name AS Value FROM pragma_table_info('__EFMigrationsHistory') WHERE pk").Single();
    }

    private DbContextOptionsBuilder Options() => new DbContextOptionsBuilder().LogTo(_warnings.Add, LogLevel.Warning);

    /// <summary>The number of temporary objects, and whether foreign keys are on.</summary>
    private int[] AfterPool(Action<DbContextOptionsBuilder> use)
    {
        var options = new DbContextOptionsBuilder<DbContext>().LogTo(_warnings.Add, LogLevel.Warning);
        use(options);
        var pool = new PooledDbContextFactory<DbContext>(options.Options);
        using (var first = pool.CreateDbContext()) first.Database.ExecuteSqlRaw("CREATE TEMP TABLE t(v); PRAGMA foreign_keys = OFF");
        var next = pool.CreateDbContext();
        return [.. next.Database.SqlQueryRaw<int>("SELECT count(*) FROM sqlite_temp_master UNION ALL SELECT * FROM pragma_foreign_keys")];
    }

    private sealed class OwnHistory(HistoryRepositoryDependencies dependencies) : SqliteHistoryRepository(dependencies)
    {
        protected override void ConfigureTable(EntityTypeBuilder<HistoryRow> history)
        {
            base.ConfigureTable(history);
            history.Property(row => row.MigrationId).HasColumnName("Id");
        }
    }
}
