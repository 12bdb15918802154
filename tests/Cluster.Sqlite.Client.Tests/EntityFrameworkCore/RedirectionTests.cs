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
using Microsoft.EntityFrameworkCore.Storage;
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
    public void An_earlier_history_repository_serves_on_a_file_and_on_the_cluster()
    {
        using var client = new ClusterClient($"Hosts={node.Host}");
        Assert.Equal("Id", KeyOfHistory(WithOwn().UseClusterSqlite(File)));
        Assert.Equal("Id", KeyOfHistory(WithOwn().UseClusterSqlite(client, Service.NewName()), isLockless: true));
        Assert.Equal("Id", KeyOfHistory(Options().UseClusterSqlite(node.NewDatabase()).ReplaceService<IHistoryRepository, OwnHistory>()));
        Assert.Equal("Id", KeyOfHistory(WithOwn().UseClusterSqlite(_database), isLockless: true));
        Assert.Equal("Id", KeyOfHistory(WithOwn().UseClusterSqlite(_database), isLockless: true));

        DbContextOptionsBuilder WithOwn() => Options().ReplaceService<IHistoryRepository, OwnHistory>();
    }

    [Fact]
    public void An_earlier_execution_strategy_stays()
    {
        using var db = new Shop(Options()
            .UseSqlite(sqlite => sqlite.ExecutionStrategy(dependencies => new NonRetryingExecutionStrategy(dependencies)))
            .UseClusterSqlite(_database));
        Assert.IsType<NonRetryingExecutionStrategy>(db.Database.CreateExecutionStrategy());
    }

    [Theory]
    [InlineData(true, "ALTER TABLE __EFMigrationsHistory RENAME MigrationId TO Id")]
    [InlineData(false, "INSERT INTO Applied SELECT * FROM __EFMigrationsHistory; DROP TABLE __EFMigrationsHistory")]
    public async Task A_history_that_only_the_providers_table_has_is_refused_until_it_is_moved(bool hasSameTable, string step)
    {
        using var earlier = Library.At(_database);
        await earlier.Database.MigrateAsync(Library.First);
        var options = hasSameTable
            ? Options().ReplaceService<IHistoryRepository, OwnHistory>()
            : Options().ReplaceService<IHistoryRepository, HistoryElsewhere>();
        using var db = new Library(options.UseClusterSqlite(_database));
        Assert.Contains("Move that table's rows", Assert.Throws<InvalidOperationException>(() => db.Database.Migrate()).Message);
        Assert.Contains(Library.First, (await Assert.ThrowsAsync<InvalidOperationException>(() => db.Database.MigrateAsync())).Message);
        Assert.Equal("Ada", db.Authors.Single().Name);

        await db.Database.ExecuteSqlRawAsync(step);
        await db.Database.MigrateAsync();
        Assert.Equal([Library.First, Library.Second], await db.Database.GetAppliedMigrationsAsync());
        Assert.Equal("Ada!", db.Authors.AsNoTracking().Single().Name);
    }

    [Fact]
    public void The_history_of_another_context_in_the_providers_table_is_no_obstacle()
    {
        using var other = TestNode.Open(_database);
        other.Execute("CREATE TABLE __EFMigrationsHistory AS SELECT '20230101000000_Other' AS MigrationId, '10.0.0' AS ProductVersion");
        using var db = new Library(Options().ReplaceService<IHistoryRepository, HistoryElsewhere>().UseClusterSqlite(_database));
        db.Database.Migrate();
        Assert.Equal([Library.First, Library.Second], db.Database.GetAppliedMigrations());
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
    public void A_pooled_context_keeps_its_session_as_on_a_file()
    {
        using var client = new ClusterClient($"Hosts={node.Host}");
        Assert.Equal([1, 0], AfterPool(options => options.UseClusterSqlite(File)));
        Assert.Equal([1, 0], AfterPool(options => options.UseClusterSqlite(client, Service.NewName())));
        Assert.Equal([1, 0], AfterPool(options => options.UseClusterSqlite(_database + ";Create=true")));
        Assert.Equal([1, 0], AfterPool(options => options.UseClusterSqlite(_database + ";Create=true;Keep Sessions=false")));
        Assert.Empty(_warnings);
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

    [Theory]
    [InlineData("CREATE TEMP TABLE s(v)", "INSERT INTO t VALUES(1); SELECT * FROM t", null)]
    [InlineData("CREATE TEMP TABLE s(v)", "CREATE TEMP TABLE IF NOT EXISTS s(v); INSERT INTO s VALUES(1)", null)]
    [InlineData("CREATE TABLE temp.s(v)", "DROP TABLE IF EXISTS s; CREATE TEMP TABLE s(v); SELECT * FROM s", null)]
    [InlineData("CREATE TEMP VIEW IF NOT EXISTS [t] AS SELECT * FROM main.t WHERE v = 1", "SELECT 1", "SELECT * FROM \"T\"")]
    [InlineData("CREATE TEMP TRIGGER g AFTER INSERT ON t BEGIN SELECT 1; END", "SELECT * FROM t", "INSERT INTO t VALUES(1)")]
    public void The_next_user_of_a_pooled_context_gets_an_error_only_if_it_may_need_a_lost_temporary_object(
        string creation, string independent, string? dependent)
    {
        using var relay = new Relay(node.Address);
        var pool = PoolOf(_database + relay.Setting);
        string setUp = $"CREATE TABLE t(v); {creation}";
        using (var first = pool.CreateDbContext()) first.Database.ExecuteSqlRaw(setUp);

        using var next = pool.CreateDbContext();
        relay.DropReply("SELECT 42");
        next.Database.ExecuteSqlRaw("SELECT 42");
        Assert.True(relay.HasCut);
        next.Database.ExecuteSqlRaw(independent);
        if (dependent is null) return;
        for (int attempt = 0; attempt < 3; attempt++)
        {
            var refusal = Assert.Throws<ClusterSqliteException>(() => next.Database.ExecuteSqlRaw(dependent));
            Assert.Contains("temporary objects", refusal.Message);
        }

        next.Database.ExecuteSqlRaw(creation);
        next.Database.ExecuteSqlRaw(dependent);
    }

    [Theory]
    [InlineData("{0}", false)]
    [InlineData("BEGIN; {0}; COMMIT", false)]
    [InlineData("SAVEPOINT s; {0}; RELEASE s", false)]
    [InlineData("{0}; BEGIN; DROP TRIGGER g; ROLLBACK", false)]
    [InlineData("BEGIN; {0}; ROLLBACK", true)]
    [InlineData("{0}; DROP TRIGGER temp.g", true)]
    [InlineData("{0}; DROP TABLE t; CREATE TABLE t(v)", true)]
    public void A_pooled_context_writes_without_a_lost_trigger_only_if_a_file_would_lack_it_too(string setUp, bool isGone)
    {
        const string Insert = "INSERT INTO t VALUES(1)";
        using var relay = new Relay(node.Address);
        var pool = PoolOf(_database + relay.Setting);
        setUp = "CREATE TABLE t(v); " + setUp.Replace("{0}", "CREATE TEMP TRIGGER g AFTER INSERT ON t BEGIN SELECT 1; END");
        using (var first = pool.CreateDbContext())
        {
            first.Database.ExecuteSqlRaw("CREATE TEMP TABLE s(v)");
            first.Database.ExecuteSqlRaw(setUp);
            relay.DropReply("SELECT 42");
            Assert.Throws<ClusterSqliteException>(() => first.Database.ExecuteSqlRaw("SELECT 42"));
        }

        using var next = pool.CreateDbContext();
        if (!isGone)
        {
            Assert.Contains("TRIGGER G", Assert.Throws<ClusterSqliteException>(() => next.Database.ExecuteSqlRaw(Insert)).Message);
            next.Database.ExecuteSqlRaw("DROP TRIGGER IF EXISTS g");
        }

        Assert.Equal(1, next.Database.ExecuteSqlRaw(Insert));
    }

    [Fact]
    public void The_user_of_a_pooled_context_learns_at_once_that_its_own_temporary_tables_are_lost()
    {
        using var relay = new Relay(node.Address);
        var pool = PoolOf(_database + relay.Setting);
        using (var first = pool.CreateDbContext()) first.Database.ExecuteSqlRaw("CREATE TEMP TABLE s(v)");

        using var next = pool.CreateDbContext();
        next.Database.ExecuteSqlRaw("CREATE TEMP TABLE IF NOT EXISTS s(v)");
        relay.DropReply("SELECT 42");
        Assert.Contains("temporary objects", Assert.Throws<ClusterSqliteException>(() => next.Database.ExecuteSqlRaw("SELECT 42")).Message);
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
        new(new DbContextOptionsBuilder<DbContext>().UseClusterSqlite(database + ";Create=true").Options);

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

    private sealed class HistoryElsewhere(HistoryRepositoryDependencies dependencies) : SqliteHistoryRepository(dependencies)
    {
        protected override string TableName => "Applied";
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
