using System.Collections.Concurrent;
using Cluster.Client;
using Cluster.Client.Subscriptions;
using Cluster.Feed;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Example = global::Subscriptions;

namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

/// <summary>Migrations, and handlers that fail or are slow.</summary>
[Trait("Tier", "2")]
public sealed class MigrationAndHandlerTests(TestNode node) : IClassFixture<TestNode>, IAsyncLifetime
{
    private const string Orders = "CREATE TABLE Orders (Id INTEGER PRIMARY KEY, Customer TEXT, Cents INTEGER NOT NULL)";

    private readonly string _name = Service.NewName();
    private readonly ClusterClient _client = new($"Hosts={node.Host};Timeout=90");

    private string Connection => $"Hosts={node.Host};Timeout=90";

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _client.DisposeAsync().AsTask();

    [Fact]
    public async Task The_example_follows_a_migration_even_if_a_row_before_it_cannot_be_loaded()
    {
        await using var db = _client.GetDatabase("orders").CreateConnection();
        await db.ExecuteAsync($"{Orders}; INSERT INTO Orders VALUES (1, NULL, 1)");
        await using var instance = await Subscriber.StartAsync(
            Connection, client => Example.Views.AddViews(client.AddDbContext<Example.Shop>("orders")));
        Task CountsAsync(int orders) => instance.ReachesAsync((orders, orders), async () =>
        {
            var view = await _client.GetDocuments("views").Collection<Example.CustomerView>().GetAsync("ada");
            return (view?.Orders.Count ?? 0, (int)await (await _client.GetOwnRedisAsync()).GetDatabase().HashGetAsync("{sales}", "ada"));
        });

        // First the row is in the copy, then it is a change, and at last there is none.
        await instance.ReportsAsync("Degraded: The data is NULL");
        await RequireCustomerAsync("orders");
        await CountsAsync(1);
        await db.ExecuteAsync($"DROP TABLE Orders; {Orders}; INSERT INTO Orders VALUES (1, 'ada', 1), (2, 'ada', 1)");
        await CountsAsync(2);
        await db.ExecuteAsync("INSERT INTO Orders VALUES (3, NULL, 1)");
        await instance.ReportsAsync("Degraded: The data is NULL");
        await RequireCustomerAsync("orders");
        await CountsAsync(3);
        await RequireCustomerAsync("orders");
        await db.ExecuteAsync("INSERT INTO Orders (Id, Customer, Cents) VALUES (4, 'ada', 1)");
        await CountsAsync(4);
    }

    [Fact]
    public async Task From_now_a_migration_stops_it_and_leaves_its_cursor_also_when_an_idle_cursor_is_due()
    {
        var clock = new LeapingClock();
        await using var db = _client.GetDatabase(_name).CreateConnection();
        await db.ExecuteAsync(Orders);
        var service = new Service(Connection, (client, services) =>
        {
            services.AddSingleton<TimeProvider>(clock);
            client.AddDbContext<Example.Shop>(_name)
                .AddSubscription(_name, from => from.Table<Example.Order>(_name).FromNow(), (_, _) => Task.CompletedTask);
        });
        await service.StartAsync();
        await using var instance = new Subscriber(service);
        await instance.RunsAsync();
        clock.Leap(TimeSpan.FromSeconds(31));
        await RequireCustomerAsync(_name);
        await instance.ReportsAsync("Call RebuildAsync");
        Assert.NotNull(Progress.Parse((await new NoTarget(_client, _name).ReadAsync(default))!).Cursor);
    }

    [Fact]
    public async Task From_now_a_waiting_instance_is_healthy_only_once_a_cursor_is_stored()
    {
        Task<Subscriber> StartAsync() => Subscriber.StartAsync(Connection, client => client.AddDbContext<Example.Shop>(_name)
            .AddSubscription(_name, from => from.Table<Example.Order>(_name).FromNow(), (_, _) => Task.CompletedTask));

        await using var first = await StartAsync();
        await first.ReportsAsync("has no database");
        await using var second = await StartAsync();
        await second.ReportsAsync("Degraded: Another instance has its lease, but has not begun");
        await _client.GetDatabase(_name).CreateCommand(Orders).ExecuteNonQueryAsync();
        await second.ReportsAsync("Healthy: Another instance");
    }

    [Fact]
    public async Task Without_a_target_only_the_failing_change_is_repeated()
    {
        ConcurrentQueue<int> seen = [];
        await _client.GetDocuments(_name).Collection<Item>().InsertManyAsync([new(1), new(2), new(3)]);
        await using var instance = await Subscriber.StartAsync(Connection, client => client.AddSubscription(
            _name, from => from.Collection<Item>(_name), (change, _) =>
            {
                seen.Enqueue(change.New!.Id);
                return seen.Count is 2 or 3 ? throw new FormatException("not yet") : Task.CompletedTask;
            }));
        await instance.RunsAsync();
        Assert.Equal([1, 2, 2, 2, 3], seen);
    }

    [Fact]
    public async Task Changes_whose_writes_cannot_share_a_commit_take_several()
    {
        var store = _client.GetDocuments(_name);
        await using var instance = await Subscriber.StartAsync(Connection, client => client.AddSubscription(
            _name, from => from.Collection<Item>(_name), into => into.Documents(_name, sums => sums.DeleteAll<Counter.Sum>()),
            async (change, sums) =>
            {
                var sum = await sums.GetAsync<Counter.Sum>(1) ?? new() { Id = 1 };
                sum.Value += change.New!.Id;
                sums.Upsert(sum).DeleteAll<Trimmed>(one => one.Text == "old").Insert(new Trimmed { Text = "old" });
            }));
        await instance.RunsAsync();
        await store.Collection<Item>().InsertManyAsync([new(1), new(10), new(100), new(1000), new(10000)]);
        await instance.ReachesAsync(11111, () => Counter.In("documents", _name).ReadAsync(_client));
        Assert.Equal(1, await store.Collection<Trimmed>().CountAsync());
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Upserts_after_a_delete_bring_back_no_member(bool deletesAll)
    {
        var items = _client.GetDocuments(_name).Collection<Item>("Sum");
        await items.InsertAsync(new(1, "old"));
        await using var instance = await Subscriber.StartAsync(Connection, client => client.AddSubscription(
            _name, from => from.Keys(_name).FromNow(), into => into.Documents(_name),
            (_, sums) => (deletesAll ? sums.DeleteAll<Counter.Sum>() : sums.Delete<Counter.Sum>(1))
                .Upsert(new Counter.Sum { Id = 1, Value = 1 }).Upsert(new Counter.Sum { Id = 1, Value = 2 })));
        await instance.RunsAsync();
        await (await _client.GetOwnRedisAsync()).GetDatabase().StringSetAsync(_name, 1);
        await instance.ReachesAsync(2, () => Counter.In("documents", _name).ReadAsync(_client));
        Assert.Null((await items.GetAsync(1))!.Text);
    }

    [Fact]
    public async Task A_handler_that_is_slower_than_the_nodes_patience_gets_one_whole_copy_and_then_the_changes()
    {
        const int Count = 200;
        await using var impatient = await ClusterNode.StartAsync(options => options.Settings["cluster.resp.stall-timeout"] = "4s");
        ConcurrentQueue<int> seen = [];
        string connection = $"Hosts={impatient.Endpoint}:{impatient.HttpAddress.Port};Timeout=90";
        await using var client = new ClusterClient(connection);
        var items = client.GetDocuments(_name).Collection<Item>();
        foreach (int[] ids in Enumerable.Range(1, Count).Chunk(20))
            await items.InsertManyAsync([.. ids.Select(id => new Item(id, new string('x', 100_000)))]);
        await using var instance = await Subscriber.StartAsync(connection, builder => builder.AddSubscription(
            _name, from => from.Collection<Item>(_name), async (change, context) =>
            {
                if (seen.IsEmpty) await Task.Delay(TimeSpan.FromSeconds(6), context.CancellationToken);
                seen.Enqueue(change.New!.Id);
            }));
        await instance.RunsAsync();
        await items.InsertAsync(new(Count + 1));
        await instance.ReachesAsync(true, () => Task.FromResult(seen.Contains(Count + 1)));
        Assert.Equal(Enumerable.Range(1, Count + 1), seen);
    }

    [Fact]
    public async Task Without_a_temporary_folder_a_copy_that_is_read_too_slowly_ends_with_that_cause()
    {
        await using var impatient = await ClusterNode.StartAsync(options => options.Settings["cluster.resp.stall-timeout"] = "2s");
        await using var client = new ClusterClient($"Hosts={impatient.Endpoint}:{impatient.HttpAddress.Port};Timeout=90");
        foreach (int[] ids in Enumerable.Range(1, 200).Chunk(20))
            await client.GetDocuments(_name).Collection<Item>().InsertManyAsync([.. ids.Select(id => new Item(id, new('x', 100_000)))]);
        using var feed = client.CreateFeed(_name, takesEdits: false, FeedSource.Bucket(_name), () => Path.Combine(_name, "missing"));
        await feed.CreateAsync();
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(async () =>
        {
            await foreach (var (number, _) in feed.ReadAsync(range: FeedRange.UntilNow).Where(batch => batch.Changes.Count > 1).Index())
                if (number == 0) await Task.Delay(TimeSpan.FromSeconds(6));
        });
        Assert.Contains("Set TMPDIR", failure.Message);
    }

    /// <summary>SQLite cannot alter a column, so EF Core rebuilds the table.</summary>
    private async Task RequireCustomerAsync(string database)
    {
        await using var shop = new Example.Shop(new DbContextOptionsBuilder<Example.Shop>().UseClusterSqlite(_client, database).Options);
        var migration = new MigrationBuilder(shop.Database.ProviderName);
        migration.AlterColumn<string>("Customer", "Orders", "TEXT", nullable: false, defaultValue: "ada", oldNullable: true);
        var commands = shop.GetService<IMigrationsSqlGenerator>().Generate(migration.Operations, shop.GetService<IDesignTimeModel>().Model);
        Assert.Contains(commands, command => command.CommandText.Contains("DROP TABLE"));
        await shop.GetService<IMigrationCommandExecutor>().ExecuteNonQueryAsync(commands, shop.GetService<IRelationalConnection>());
    }

    /// <summary>Only the client can filter by its text, and does not know the documents whose ids are yet to be generated.</summary>
    private sealed class Trimmed
    {
        public int Id { get; set; }

        public string Text { get; set => field = value.Trim(); } = "";
    }

    private sealed record Item(int Id, string? Text = null);
}
