using System.Collections.Concurrent;
using System.Text.Json;
using Cluster.Client;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

/// <summary>Entities and documents as the source.</summary>
[Trait("Tier", "2")]
public sealed class SourceTests(TestNode node) : IClassFixture<TestNode>
{
    private readonly string _name = Service.NewName();

    public enum Mood
    {
        Calm,
        Wild,
    }

    private string Connection => $"Hosts={node.Host};Timeout=90";

    [Theory, InlineData(null), InlineData(DatabaseServer.PostgreSql), InlineData(DatabaseServer.SqlServer)]
    public async Task An_entity_is_what_a_query_would_have_loaded(DatabaseServer? rules)
    {
        if (rules is null) await CompareAsync<Zoo>();
        else if (rules == DatabaseServer.PostgreSql) await CompareAsync<PostgreSqlZoo>();
        else await CompareAsync<SqlServerZoo>();
    }

    [Fact]
    public async Task It_waits_for_its_table_resumes_within_a_large_transaction_and_copies_a_rebuilt_table()
    {
        const int Rows = 2500;
        int calls = 0, callsMax = Rows - 100, resets = 0;
        Task<Subscriber> StartAsync() => Subscriber.StartAsync(Connection, client => client.AddDbContext<Notebook>(_name).AddSubscription(
            _name, from => from.Table<Note>(_name), into => into.Documents(_name, Reset),
            (_, notes) => notes.Insert(++calls <= callsMax ? new Note() : throw new FormatException("enough"))));
        void Reset(DocumentWriter notes)
        {
            resets++;
            notes.DeleteAll<Note>();
        }

        await using var client = new ClusterClient(Connection);
        await using var db = client.GetDatabase(_name).CreateConnection();
        Task<long> CountAsync() => client.GetDocuments(_name).Collection<Note>().CountAsync();
        await using (var first = await StartAsync())
        {
            await first.ReportsAsync("has no database");
            await db.ExecuteAsync("CREATE TABLE Notes (Id INTEGER PRIMARY KEY, Text)");
            await first.RunsAsync();
            await db.ExecuteAsync(
                $"WITH n(i) AS (VALUES (1) UNION SELECT i + 1 FROM n WHERE i < {Rows}) INSERT INTO Notes SELECT i, 'text' FROM n");
            await first.ReportsAsync("enough");
            Assert.Equal(2000, await CountAsync());
        }

        callsMax = int.MaxValue;
        await using var second = await StartAsync();
        await second.RunsAsync();
        Assert.Equal((Rows, 1), (await CountAsync(), resets));

        await db.ExecuteAsync("""
            BEGIN; CREATE TABLE temporary (Id INTEGER PRIMARY KEY, Text); INSERT INTO temporary SELECT * FROM Notes WHERE Id <= 3;
            DROP TABLE Notes; ALTER TABLE temporary RENAME TO Notes; COMMIT
            """);
        await second.ReachesAsync(3, CountAsync);
    }

    [Fact]
    public async Task A_row_that_is_older_than_a_column_gets_its_default_and_a_target_may_be_the_same_database()
    {
        await using var client = new ClusterClient(Connection);
        await using var db = client.GetDatabase(_name).CreateConnection();
        await db.ExecuteAsync("CREATE TABLE Notes (Id INTEGER PRIMARY KEY); CREATE TABLE audit (line)");
        await using var instance = await Subscriber.StartAsync(Connection, builder => builder.AddDbContext<Notebook>(_name).AddSubscription(
            _name, from => from.Table<Note>(_name).FromNow(), into => into.Database(_name), (change, audit) =>
                audit.ExecuteAsync("INSERT INTO audit VALUES (@line)", new { line = $"{change.Old?.Text}>{change.New?.Text}" })));
        await instance.RunsAsync();
        await db.ExecuteAsync("INSERT INTO Notes VALUES (1)");
        await instance.ReportsAsync("has no column Text");
        await db.ExecuteAsync("ALTER TABLE Notes ADD Text DEFAULT 'it''s'; UPDATE Notes SET Text = 'b'; DELETE FROM Notes");
        await instance.ReachesAsync(">it's,it's>b,b>", () => db.ExecuteScalarAsync<string>("SELECT group_concat(line) FROM audit"));

        await db.ExecuteAsync("DROP TABLE Notes");
        await instance.ReportsAsync("Call RebuildAsync");
    }

    [Fact]
    public async Task Documents_come_with_their_old_and_new_state_into_their_own_store_and_a_drop_resets_the_results()
    {
        var counter = Counter.In("documents", _name);
        await using var client = new ClusterClient(Connection);
        var notes = client.GetDocuments(_name).Collection<Note>();
        await notes.InsertManyAsync([new() { Text = "a" }, new() { Text = "bb" }]);
        await using var instance = await Subscriber.StartAsync(Connection, builder => counter.Subscribe(
            builder, from => from.Collection<Note>(_name),
            change => Task.FromResult<long>((change.New?.Text.Length ?? 0) - (change.Old?.Text.Length ?? 0))));
        await instance.ReachesAsync(3, () => counter.ReadAsync(client));
        await notes.ReplaceAsync(new() { Id = 1, Text = "aaaaaaaaaa" });
        await notes.DeleteAsync(2);
        await instance.ReachesAsync(10, () => counter.ReadAsync(client));

        await notes.DropAsync();
        await notes.InsertAsync(new() { Text = "cccc" });
        await instance.ReachesAsync(4, () => counter.ReadAsync(client));
    }

    [Fact]
    public async Task Upserts_of_one_commit_keep_the_members_that_their_class_lacks()
    {
        await using var client = new ClusterClient(Connection);
        var tagged = client.GetDocuments(_name).Collection<TaggedSum>("Sum");
        await tagged.InsertAsync(new(1, 0, "kept"));
        await using var instance = await Subscriber.StartAsync(Connection, builder => builder.AddSubscription(
            _name, from => from.Keys(_name).FromNow(), into => into.Documents(_name),
            (_, sums) => sums.Upsert(new Counter.Sum { Id = 1, Value = 1 }).Upsert(new Counter.Sum { Id = 1, Value = 2 })));
        await instance.RunsAsync();
        await (await client.GetOwnRedisAsync()).GetDatabase().StringSetAsync(_name, 1);
        await instance.ReachesAsync(new(1, 2, "kept"), () => tagged.GetAsync(1));
    }

    [Theory, InlineData("keys"), InlineData("documents"), InlineData("context")]
    public async Task A_write_to_the_own_source_is_refused(string kind)
    {
        var counter = Counter.In(kind, _name);
        await using var client = new ClusterClient(Connection);
        if (kind == "keys") await (await client.GetOwnRedisAsync()).GetDatabase().StringSetAsync($"{{{_name}}}", 1);
        await using var db = client.GetDatabase(_name).CreateConnection();
        if (kind == "context") await db.ExecuteAsync("CREATE TABLE [All] (Id INTEGER PRIMARY KEY, Value)");
        await using var instance = await Subscriber.StartAsync(Connection, builder =>
        {
            if (kind == "keys") counter.Subscribe(builder, from => from.Keys($"{{{_name}}}"), _ => Task.FromResult(1L));
            else if (kind == "context") counter.Subscribe(builder, from => from.Table<Counter.Sum>(_name), _ => Task.FromResult(1L));
            else counter.Subscribe(builder, from => from.Collection<Counter.Sum>(_name), _ => Task.FromResult(1L));
        });
        if (kind != "keys") await instance.RunsAsync();
        if (kind == "context") await db.ExecuteAsync("INSERT INTO [All] VALUES (1, 0)");
        if (kind == "documents") await client.GetDocuments(_name).Collection<Counter.Sum>().InsertAsync(new() { Id = 1 });
        await instance.ReportsAsync("Degraded: The handler writes to its own source");
        Assert.Equal(0, await counter.ReadAsync(client));
    }

    private static string TextOf(Cat? cat) => JsonSerializer.Serialize<object?>(cat) + cat?.GetType().Name;

    private async Task CompareAsync<TZoo>() where TZoo : Zoo
    {
        ConcurrentQueue<string> seen = [];
        using var service = new Service(Connection, (client, _) => client.AddDbContextPool<TZoo>(_name).AddSubscription(
            _name, from => from.Table<Cat>(_name), (change, _) => Task.Run(() => seen.Enqueue(TextOf(change.Old) + TextOf(change.New)))));
        await using var scope = service.Services.CreateAsyncScope();
        var db = scope.ServiceProvider.GetRequiredService<TZoo>();
        await db.Database.EnsureCreatedAsync();
        var lion = new Lion(Guid.NewGuid())
        {
            Mood = Mood.Wild, Weight = 190.5m, Born = new(2020, 1, 2, 3, 4, 5, DateTimeKind.Utc), Nap = TimeSpan.FromHours(20), Roar = 0.1,
            Photo = [0, 255], Meals = [7, 19], Home = new() { Name = "Süd \"1\"" }, Size = new(3, 4), Toys = [new() { Name = "ball" }],
        };
        db.AddRange(lion, new Animal(Guid.NewGuid()));
        await db.SaveChangesAsync();
        async Task<string> LoadAsync() => TextOf(await db.Set<Cat>().IgnoreQueryFilters().AsNoTracking().SingleAsync());
        string before = await LoadAsync();
        Assert.Contains("ball", before);

        await service.StartAsync();
        await using var instance = new Subscriber(service);
        await instance.RunsAsync();
        lion.Home = null;
        lion.Weight++;
        await db.SaveChangesAsync();
        string after = await LoadAsync();
        await db.Set<Animal>().IgnoreQueryFilters().ExecuteDeleteAsync();
        await instance.ReachesAsync(3, () => Task.FromResult(seen.Count));
        Assert.Equal([$"null{before}", before + after, $"{after}null"], seen);
    }

    private sealed record TaggedSum(int Id, long Value, string Tag);

    private class Animal(Guid id)
    {
        public Guid Id { get; private set; } = id;

        public Mood Mood { get; set; }
    }

    private class Cat(Guid id) : Animal(id)
    {
        public decimal Weight { get; set; }

        public DateTime Born { get; set; }

        public TimeSpan Nap { get; set; }

        public byte[]? Photo { get; set; }

        public List<int> Meals { get; set; } = [];

        public Cage? Home { get; set; }

        public List<Toy> Toys { get; set; } = [];
    }

    private sealed class Lion(Guid id) : Cat(id)
    {
        public double Roar { get; set; }

        public Extent Size { get; set; } = new(0, 0);
    }

    private sealed record Extent(int Length, int Height);

    private sealed class Cage
    {
        public required string Name { get; set; }
    }

    private sealed class Toy
    {
        public required string Name { get; set; }
    }

    private class Zoo(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.Entity<Animal>().HasQueryFilter(animal => animal.Mood == Mood.Calm)
                .Property(animal => animal.Mood).HasConversion<string>().HasColumnName("the mood");
            modelBuilder.Entity<Cat>().OwnsOne(cat => cat.Home);
            modelBuilder.Entity<Cat>().OwnsMany(cat => cat.Toys).ToJson();
            modelBuilder.Entity<Lion>().ComplexProperty(lion => lion.Size);
        }
    }

    private sealed class PostgreSqlZoo(DbContextOptions<PostgreSqlZoo> options) : Zoo(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            base.OnModelCreating(modelBuilder.UseRulesOf(DatabaseServer.PostgreSql));
    }

    private sealed class SqlServerZoo(DbContextOptions<SqlServerZoo> options) : Zoo(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            base.OnModelCreating(modelBuilder.UseRulesOf(DatabaseServer.SqlServer));
    }
}
