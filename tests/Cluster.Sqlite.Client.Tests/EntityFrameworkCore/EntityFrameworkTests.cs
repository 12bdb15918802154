using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Design;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Scaffolding;
using Microsoft.Extensions.DependencyInjection;

namespace Cluster.Sqlite.Client.Tests.EntityFrameworkCore;

[Collection(nameof(TestNode))]
public sealed class EntityFrameworkTests(TestNode node) : IDisposable
{
    private readonly string _database = node.NewDatabase();
    private readonly Relay _relay = new(node.Address);

    [Fact]
    public void Decimals_and_patterns_give_the_answers_of_the_SQLite_provider()
    {
        static string Answers(Library db)
        {
            db.Database.OpenConnection();
            db.Database.EnsureCreated();
            db.AddRange(With("Ada", 10.10m, 9m, -0.3m, null, 0m), With("Bo", 12345678901234567.891m), With("Cy", [null]));
            db.SaveChanges();
            IEnumerable<object?>[] queries =
            [
                db.Books.OrderBy(b => b.Price).Select(b => new { A = b.Price - 1, B = b.Price * 3, C = 1 / b.Price, D = b.Price % 2 }),
                db.Books.GroupBy(b => b.AuthorId, b => b.Price).Select(g => new { A = g.Sum(), B = g.Average(), C = g.Min(), D = g.Max() }),
                [db.Books.Count(b => b.Price > 9.5m || b.Price + 1 == 10), db.Books.Where(b => b.Id < 0).Sum(b => b.Price)],
                db.Authors.Where(a => Regex.IsMatch(a.Name, @"^\w[do]")).Select(a => a.Name),
            ];
            return string.Join('\n', queries.SelectMany(rows => rows));
        }

        using var file = new Library(new DbContextOptionsBuilder().UseSqlite("Data Source=:memory:"));
        using var cluster = Library.At(_database + ";Local Reads=false");
        Assert.Equal(Answers(file), Answers(cluster));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_context_from_a_pool_has_its_temporary_tables_and_pragmas(bool isAsync)
    {
        var pool = new PooledDbContextFactory<DbContext>(
            new DbContextOptionsBuilder<DbContext>().UseClusterSqlite(_database + ";Create=true").Options);
        var first = pool.CreateDbContext();
        first.Database.ExecuteSqlRaw("CREATE TEMP TABLE t(v); PRAGMA foreign_keys = OFF");
        if (isAsync) await first.DisposeAsync();
        else first.Dispose();

        using var next = pool.CreateDbContext();
        Assert.Same(first, next);
        const string sql = "SELECT count(*) FROM sqlite_temp_master UNION ALL SELECT * FROM pragma_foreign_keys";
        Assert.Equal([1, 0], next.Database.SqlQueryRaw<int>(sql));
    }

    [Fact]
    public async Task CanConnect_does_not_wait_for_a_node_to_listen()
    {
        using var db = Library.At(_database + ";Default Timeout=0");
        Assert.False(db.Database.CanConnect());
        db.Database.EnsureCreated();
        Assert.True(await db.Database.CanConnectAsync());

        _relay.Dispose();
        using var unreachable = Library.At(_database + _relay.Setting + ";Default Timeout=0");
        Assert.False(await unreachable.Database.CanConnectAsync().WaitAsync(TestNode.Patience));
        Assert.False(unreachable.Database.CanConnect());
    }

    [Fact]
    public void Bad_arguments_of_functions_are_errors_and_patterns_backtrack_only_if_they_must()
    {
        using var db = TestNode.Open(_database);
        Assert.False(db.ExecuteScalar<bool>("SELECT @text REGEXP '^(a+)+$'", new { text = new string('a', 100) + "!" }));
        Assert.True(db.ExecuteScalar<bool>(@"SELECT 'a@b.org' REGEXP '^(?=.{6,})\w{1,64}@(\w{1,63}\.){1,125}\w{2,63}$'"));
        Assert.True(db.ExecuteScalar<bool>("SELECT '9' < '!' COLLATE EF_DECIMAL"));
        foreach (string call in (string[])["regexp('(', '')", "regexp(hex(zeroblob(501)), '')", "ef_sum('x')", "ef_multiply(1e20, 1e20)"])
            Assert.Contains(call.Split('(')[0] + ": ", Assert.Throws<ClusterSqliteException>(() => db.Execute($"SELECT {call}")).Message);
    }

    [Fact]
    public async Task SaveChanges_is_repeated_only_if_all_of_it_was_rolled_back()
    {
        using var db = Library.At(_database + _relay.Setting);
        await db.Database.EnsureCreatedAsync();
        Task SaveAsync(string name)
        {
            db.ChangeTracker.Clear();
            db.Add(With(name, 1m));
            return db.SaveChangesAsync();
        }

        _relay.DropRequest("Books");
        await SaveAsync("repeated");
        Assert.True(_relay.HasCut);

        _relay.DropReply("COMMIT");
        Assert.True((await Assert.ThrowsAsync<ClusterSqliteException>(() => SaveAsync("unknown"))).IsOutcomeUnknown);

        await using (await db.Database.BeginTransactionAsync())
        {
            _relay.DropRequest("Books");
            var error = await Assert.ThrowsAsync<DbUpdateException>(() => SaveAsync("lost"));
            Assert.True(error.InnerException is ClusterSqliteException { IsTransient: true });
        }

        await using (var transaction = await db.Database.BeginTransactionAsync())
        {
            await SaveAsync("own");
            await transaction.CommitAsync();
        }

        db.Database.AutoTransactionBehavior = AutoTransactionBehavior.Never;
        _relay.DropRequest("Books");
        await Assert.ThrowsAsync<DbUpdateException>(() => SaveAsync("half"));
        Assert.Equal(["repeated1", "unknown1", "own1", "half0"], db.Authors.OrderBy(a => a.Id).Select(a => a.Name + a.Books.Count));
    }

    [Theory]
    [InlineData(false, true, false)]
    [InlineData(false, false, true)]
    [InlineData(true, true, true)]
    public void A_lost_transaction_is_repeated_only_if_its_changes_are_saved_again(bool hasOwnContext, bool accepts, bool isRepeated)
    {
        using var db = Library.At(_database + _relay.Setting);
        db.Database.EnsureCreated();
        db.Add(new Author { Id = 1, Name = "Ada" });
        _relay.DropRequest("SELECT 42");
        var failure = Record.Exception(() => db.Database.CreateExecutionStrategy().Execute(() =>
        {
            using var own = hasOwnContext ? Library.At(_database + _relay.Setting) : null;
            own?.Add(new Author { Id = 1, Name = "Ada" });
            var saving = own ?? db;
            using var transaction = saving.Database.BeginTransaction();
            saving.SaveChanges(accepts);
            saving.Database.ExecuteSqlRaw("SELECT 42");
            transaction.Commit();
        }));
        Assert.True(_relay.HasCut);
        Assert.True(isRepeated ? failure is null : failure is ClusterSqliteException { IsTransient: true }, $"{failure}");
        Assert.Equal(isRepeated ? 1 : 0, db.Authors.Count());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_repeated_save_links_the_right_rows_whichever_keys_it_gets(bool keysShift)
    {
        using var other = TestNode.Open(_database);
        using var db = new Shelf(new DbContextOptionsBuilder().UseClusterSqlite(_database + _relay.Setting).LogTo(
            _ => other.Execute("INSERT INTO Topic(Name) SELECT 'other' WHERE @keysShift", new { keysShift }),
            [CoreEventId.ExecutionStrategyRetrying]));
        db.Database.EnsureCreated();
        var old = db.Add(new Topic { Name = "old" }).Entity;
        db.SaveChanges();

        Topic a = new() { Name = "a" }, b = new() { Name = "b", Links = [a, old] }, c = new() { Name = "c", Parent = a, Links = [b] };
        old.Parent = b;
        db.Add(new Topic { Name = "last", Parent = c, Links = [c, a] });
        _relay.DropRequest("last");
        db.SaveChanges();
        Assert.True(_relay.HasCut);
        Assert.Equal(0, db.SaveChanges());
        Assert.Same(b, db.Find<Topic>(b.Id));

        db.ChangeTracker.Clear();
        var stored = db.Set<Topic>().Include(t => t.Links).Where(t => t.Name != "other").OrderBy(t => t.Name).ToList();
        Assert.Equal(
            ["a::", "b::a,old", "c:a:b", "last:c:a,c", "old:b:"],
            stored.Select(t => $"{t.Name}:{t.Parent?.Name}:{string.Join(',', t.Links.Select(link => link.Name).Order())}"));
    }

    [Fact]
    public async Task Of_three_instances_one_creates_and_seeds_the_database()
    {
        var options = new DbContextOptionsBuilder().UseClusterSqlite(_database + _relay.Setting).UseSeeding((context, isNew) =>
        {
            if (isNew) context.Add(With("Ada"));
            context.SaveChanges();
        });
        using Library one = new(options), two = new(options), three = new(options);
        Assert.False(one.Database.CanConnect());
        _relay.DropRequest("Ada");
        Assert.Single(await Task.WhenAll(((Library[])[one, two, three]).Select(db => Task.Run(db.Database.EnsureCreated))), true);
        Assert.Equal(1, one.Authors.Count());
        Assert.Equal((true, false), (one.Database.EnsureDeleted(), await two.Database.EnsureDeletedAsync()));
    }

    [Fact]
    public async Task Three_instances_apply_each_migration_once()
    {
        using Library one = Library.At(_database), two = Library.At(_database), three = Library.At(_database);
        await Task.WhenAll(Task.Run(() => one.Database.Migrate()), two.Database.MigrateAsync(), three.Database.MigrateAsync());
        one.AssertMigratedOnce();
        one.Database.Migrate(Library.First);
        Assert.Equal([Library.Second], two.Database.GetPendingMigrations());
    }

    [Theory]
    [InlineData("RENAME", false)]
    [InlineData("COMMIT", false)]
    [InlineData("COMMIT", true)]
    public async Task A_rebuild_whose_connection_breaks_is_applied_once(string at, bool isDelivered)
    {
        using var db = Library.At(_database + _relay.Setting, isDelivered ? () => _relay.DropReply(at) : () => _relay.DropRequest(at));
        _relay.DropRequest("until the rebuild replaces this");
        db.Database.OpenConnection();
        await db.Database.MigrateAsync();
        Assert.True(_relay.HasCut);
        db.AssertMigratedOnce();
    }

    [Fact]
    public void A_rebuild_lets_the_deletes_before_it_cascade()
    {
        using var db = Library.At(_database);
        db.Database.OpenConnection();
        db.Database.Migrate(Library.First);
        db.Database.ExecuteSqlRaw("INSERT INTO Authors VALUES(2, NULL); INSERT INTO Books VALUES(2, 2, NULL)");
        db.Database.Migrate();
        db.AssertMigratedOnce();
    }

    [Fact]
    [Trait("Tier", "2")] // It waits for the writer's idle limit.
    public async Task An_instance_that_falls_silent_in_a_migration_loses_its_lock_and_an_idle_one_keeps_it()
    {
        using var idle = TestNode.Open(node.NewDatabase());
        idle.Execute("BEGIN IMMEDIATE; CREATE TABLE t AS SELECT 1");
        using var dying = Library.At(_database + _relay.Setting, inRebuild: () =>
        {
            _relay.DropEverything();
            throw new EndOfStreamException();
        });
        await Assert.ThrowsAsync<EndOfStreamException>(() => dying.Database.MigrateAsync());

        using var next = Library.At(_database);
        await next.Database.MigrateAsync().WaitAsync(TestNode.Patience);
        next.AssertMigratedOnce();
        Assert.Equal(1, idle.ExecuteScalar<int>("COMMIT; SELECT * FROM t"));
    }

    [Fact]
    public void Scaffolding_finds_collations_and_generated_keys()
    {
        using var db = TestNode.Open(_database);
        db.Execute("CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT COLLATE NOCASE)");
        var (package, services) = (typeof(ClusterSqliteOptionsExtensions).Assembly, new ServiceCollection());
        string type = package.GetCustomAttribute<DesignTimeProviderServicesAttribute>()!.TypeName;
        ((IDesignTimeServices)package.CreateInstance(type)!).ConfigureDesignTimeServices(services);
        using var provider = services.BuildServiceProvider();
        var table = Assert.Single(provider.GetRequiredService<IDatabaseModelFactory>().Create(_database, new()).Tables);
        Assert.Equal(["OnAdd", "NOCASE"], table.Columns.Select(column => $"{column.ValueGenerated}{column.Collation}"));
        Assert.Equal("UseClusterSqlite", provider.GetRequiredService<IProviderConfigurationCodeGenerator>().GenerateUseProvider("").Method);
    }

    public void Dispose() => _relay.Dispose();

    private static Author With(string name, params decimal?[] prices) =>
        new() { Name = name, Books = [.. prices.Select(price => new Book { Price = price })] };

    private sealed class Shelf(DbContextOptionsBuilder options) : DbContext(options.Options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.Entity<Topic>().HasOne(topic => topic.Parent).WithMany();
            modelBuilder.Entity<Topic>().HasMany(topic => topic.Links).WithMany();
        }
    }

    private sealed class Topic
    {
        public int Id { get; set; }

        public required string Name { get; set; }

        public Topic? Parent { get; set; }

        public List<Topic> Links { get; init; } = [];
    }
}
