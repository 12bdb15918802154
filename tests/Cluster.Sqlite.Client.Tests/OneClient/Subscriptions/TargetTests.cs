using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Hosting;
using Cluster.Client;
using Cluster.Client.Subscriptions;
using Cluster.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using StackExchange.Redis;
using Status = Cluster.Client.Subscriptions.Status;

namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

/// <summary>The protocol, with keys and events as the source.</summary>
[Trait("Tier", "2")]
public sealed class TargetTests(TestNode node) : IClassFixture<TestNode>, IAsyncLifetime
{
    private readonly string _name = Service.NewName();
    private readonly ClusterClient _client = new($"Hosts={node.Host};Timeout=90");
    private IConnectionMultiplexer _redis = null!;

    public static TheoryData<string> Kinds => ["keys", "documents", "database", "context"];

    private string Connection => $"Hosts={node.Host};Timeout=90";

    private string Queue => $"{_name}:queue";

    private IDatabase Keys => _redis.GetDatabase();

    public async Task InitializeAsync() => _redis = await _client.ConnectRedisAsync(options =>
    {
        options.AllowAdmin = true;
        options.AsyncTimeout = 90_000;
    });

    public async Task DisposeAsync()
    {
        await _client.GetFeed($"subscription-{_name}").DropAsync();
        await _redis.DisposeAsync();
        await _client.DisposeAsync();
    }

    [Theory, MemberData(nameof(Kinds))]
    public async Task Each_change_counts_once_through_a_copy_a_failing_handler_a_handover_a_rebuild_and_a_lost_target(string kind)
    {
        var counter = Counter.In(kind, _name);
        var (isBroken, factor) = (true, 1);
        void Add(ClusterClientBuilder client) => counter.Subscribe(client, from => from.Keys(Queue), change =>
            AmountOf(change) == 100 && isBroken ? throw new FormatException("no hundreds") : Task.FromResult(factor * AmountOf(change)));

        await Keys.ListRightPushAsync(Queue, [1, 2]);
        var first = await Subscriber.StartAsync(Connection, Add);
        await first.ReachesAsync(3, () => counter.ReadAsync(_client));
        await using var second = await Subscriber.StartAsync(Connection, Add);
        await second.ReportsAsync("Healthy: Another instance");

        await Keys.ScriptEvaluateAsync("for _, n in ipairs{10, 100, 1000} do redis.call('SET', KEYS[1] .. n, n) end", [Queue]);
        await first.ReportsAsync("Degraded: no hundreds");
        Assert.Equal(3, await counter.ReadAsync(_client));
        await first.DisposeAsync();
        await second.ReportsAsync("Degraded: no hundreds");
        isBroken = false;
        await second.RunsAsync();
        await second.ReachesAsync(1113, () => counter.ReadAsync(_client));

        factor = 2;
        await second.RebuildAsync(_name);
        await Keys.ListRightPushAsync(Queue, 4);
        await second.ReachesAsync(2234, () => counter.ReadAsync(_client));

        await counter.LoseAsync(_client);
        await Keys.ListRightPushAsync(Queue, 5);
        await second.ReachesAsync(2244, () => counter.ReadAsync(_client));
    }

    [Fact]
    public async Task A_deposed_instance_commits_nothing_in_any_target()
    {
        var sum = new Counter.Sum { Id = 1 };
        await DeposeAsync(new KeyTarget(_client, 0, _name, _name), keys => keys.StringIncrement($"{{{_name}}}:sum"));
        await DeposeAsync(new DocumentTarget(_client, _name, _name), sums => sums.Upsert(sum));
        await DeposeAsync(new ConnectionTarget(_client, _name, _name),
            db => db.Execute("CREATE TABLE [All] AS SELECT 1 Value"));
        foreach (string kind in (string[])["keys", "database"]) Assert.Equal(0, await Counter.In(kind, _name).ReadAsync(_client));
        Assert.Null(await _client.GetDocuments(_name).Collection<Counter.Sum>().GetAsync(1));

        static async Task DeposeAsync<T>(ITarget<T> target, Action<T> write)
        {
            await using var services = new ServiceCollection().BuildServiceProvider();
            using var status = new Status("test", NullLogger.Instance, TimeProvider.System);
            ProgressKeeper<T> late = new(target, services, status), old = new(target, services, status);
            ProgressKeeper<T> next = new(target, services, status);
            Func<T, Task> step = writer => Task.Run(() => write(writer));
            Assert.True(await old.TryStoreAsync(new("source", "cursor"), default));
            await next.LoadAsync(default);
            Assert.True(await next.TryStoreAsync(new("source", "cursor"), default));
            foreach (var deposed in (ProgressKeeper<T>[])[old, late])
            {
                Assert.False(await deposed.TryCommitAsync(
                    new("source", "later"), _ => Task.FromResult<IReadOnlyList<Func<T, Task>>>([step]), isReset: false, default));
            }

            Assert.True(await next.IsUnchangedAsync(default));
        }
    }

    [Theory, InlineData("keys", "INCRBY"), InlineData("database", "COMMIT")]
    public async Task A_commit_whose_reply_is_lost_counts_once(string kind, string request)
    {
        string[] ports = node.Host.Split(':');
        using Relay redis = new(new Uri($"tcp://127.0.0.1:{ports[1]}")), http = new(node.Address);
        var (counter, relay) = (Counter.In(kind, _name), kind == "keys" ? redis : http);
        await using var instance = await Subscriber.StartAsync(
            $"Hosts=127.0.0.1:{redis.Setting.Split(':')[1]}:{http.Setting.Split(':')[1]};Timeout=90",
            client => counter.Subscribe(client, from => from.Keys(Queue), change =>
            {
                if (AmountOf(change) == 10) relay.DropReply(request);
                return Task.FromResult(AmountOf(change));
            }));
        await instance.RunsAsync();
        await Keys.ListRightPushAsync(Queue, 10);
        await instance.ReachesAsync(true, () => Task.FromResult(instance.Service.Lines.Any(line => line.Contains("has failed"))));
        await Keys.ListRightPushAsync(Queue, 1);
        await instance.ReachesAsync(11, () => counter.ReadAsync(_client));
    }

    [Fact]
    public async Task A_failed_write_of_a_key_undoes_those_before_it_and_the_lag_grows_until_it_is_mended()
    {
        string count = $"{{{_name}}}:count", list = $"{{{_name}}}:list";
        await using var instance = await Subscriber.StartAsync(Connection, client => client.AddSubscription(
            _name, from => from.Keys(Queue).FromNow(), into => into.Keys(_name),
            (change, keys) => keys.StringIncrement(count).Execute("RPUSH", list, change.Arguments[0])));
        await instance.RunsAsync();
        await Keys.StringSetAsync(list, "no list");
        await Keys.ListRightPushAsync(Queue, "job");
        await instance.ReportsAsync("RPUSH: WRONGTYPE");
        await instance.ReachesAsync(true, () => Task.FromResult(Lag() > 0.5));
        Assert.False(await Keys.KeyExistsAsync(count));

        await Keys.KeyDeleteAsync(list);
        await instance.ReachesAsync(0, () => Task.FromResult(Lag()));
        Assert.Equal((1, 1), ((long)await Keys.StringGetAsync(count), await Keys.ListLengthAsync(list)));
    }

    [Fact]
    public async Task A_copy_that_is_interrupted_begins_again_after_the_reset()
    {
        const int Count = 600;
        await Keys.StringSetAsync(
            [.. Enumerable.Range(0, Count).Select(key => KeyValuePair.Create<RedisKey, RedisValue>($"{Queue}{key}", 1))]);
        var counter = Counter.In("keys", _name);
        int calls = 0;
        await using (var first = await Subscriber.StartAsync(Connection, client => counter.Subscribe(
            client, from => from.Keys(Queue), _ => ++calls < Count ? Task.FromResult(1L) : throw new FormatException("enough"))))
        {
            await first.ReportsAsync("enough");
            Assert.InRange(await counter.ReadAsync(_client), 1, Count - 1);
        }

        await using var second = await Subscriber.StartAsync(
            Connection, client => counter.Subscribe(client, from => from.Keys(Queue), _ => Task.FromResult(1L)));
        await second.RunsAsync();
        Assert.Equal(Count, await counter.ReadAsync(_client));
    }

    [Fact]
    public async Task Its_own_progress_is_no_change_and_an_idle_subscription_stores_it_only_to_let_the_slot_advance()
    {
        var (clock, seen) = (new LeapingClock(), new ConcurrentQueue<string>());
        using var service = new Service(Connection, (client, services) =>
        {
            services.AddSingleton<TimeProvider>(clock);
            client.AddSubscription(
                _name, from => from.Keys("", database: 3), into => into.Keys(_name, _ => seen.Enqueue("reset"), database: 3),
                (change, _) => seen.Enqueue($"{change}"));
        });
        await service.StartAsync();
        var instance = new Subscriber(service);
        await instance.RunsAsync();
        var (keys, key) = (_redis.GetDatabase(3), $"_cluster_subscription:{_name}:{{{_name}}}");
        await keys.StringSetAsync("a", 1);
        await instance.ReachesAsync("reset,set a 1", () => Task.FromResult(string.Join(',', seen)));

        // Each of these writes moves the cursor.
        await instance.ReachesAsync(0, () => Task.FromResult(Lag()));
        string? stored = await keys.StringGetAsync(key);
        for (int write = 0; write < 50; write++) await Keys.StringIncrementAsync(Queue);
        Assert.Equal(stored, await keys.StringGetAsync(key));
        long confirmed = await ConfirmedAsync();
        clock.Leap(TimeSpan.FromSeconds(31));
        await instance.ReachesAsync(true, async () => await ConfirmedAsync() >= confirmed + 50);
        Assert.Equal(2, seen.Count);

        await keys.ExecuteAsync("SWAPDB", 4, 3);
        await instance.ReachesAsync("reset,set a 1,reset", () => Task.FromResult(string.Join(',', seen)));
        await instance.RunsAsync();
        await service.StopAsync();
    }

    [Fact]
    public async Task Without_a_reset_a_lost_slot_or_another_source_stops_it_until_the_rebuild()
    {
        ConcurrentQueue<long> seen = [];
        Task<Subscriber> StartAsync(string prefix) => Subscriber.StartAsync(Connection, client => client.AddSubscription(
            _name, from => from.Keys(prefix).FromNow(), (change, _) => Task.Run(() => seen.Enqueue(AmountOf(change)))));

        await Keys.ListRightPushAsync(Queue, 1);
        await using (var first = await StartAsync(Queue)) await first.RunsAsync();
        await Keys.ListRightPushAsync(Queue, 2);
        await using (var second = await StartAsync(Queue)) await second.ReachesAsync(1, () => Task.FromResult(seen.Count));
        await using (var other = await StartAsync(_name)) await other.ReportsAsync($"it has followed the keys {Queue}*");

        await _client.GetFeed($"subscription-{_name}").DropAsync();
        await using var last = await StartAsync(Queue);
        await last.ReportsAsync("Call RebuildAsync");
        await last.RebuildAsync(_name);
        await last.RunsAsync();
        await Keys.ListRightPushAsync(Queue, 3);
        await last.ReachesAsync("2,3", () => Task.FromResult(string.Join(',', seen.Distinct())));
    }

    [Fact]
    public async Task A_flush_of_the_source_rebuilds_the_results_or_reaches_a_handler_without_a_reset()
    {
        var (counter, keys) = (Counter.In("documents", _name), _redis.GetDatabase(5));
        ConcurrentQueue<KeyChange> seen = [];
        await keys.StringSetAsync("a", 7);
        await using var instance = await Subscriber.StartAsync(Connection, client =>
        {
            counter.Subscribe(client, from => from.Keys("a", database: 5), change => Task.FromResult(AmountOf(change)));
            client.AddSubscription("flushes", from => from.Keys("a", database: 5), (change, _) => Task.Run(() => seen.Enqueue(change)));
        });
        await instance.ReachesAsync((7L, 1), async () => (await counter.ReadAsync(_client), seen.Count));
        await instance.ReportsAsync("Healthy: It runs on this instance.; Healthy: It runs");
        await keys.ExecuteAsync("FLUSHDB");
        await keys.StringSetAsync("ab", 2);
        await instance.ReachesAsync((2L, 3), async () => (await counter.ReadAsync(_client), seen.Count));
        Assert.True(seen.ElementAt(1).Flushes("a"));
    }

    [Fact]
    public async Task From_now_a_lost_target_is_not_taken_for_a_first_start()
    {
        await using var instance = await Subscriber.StartAsync(Connection, client => client.AddSubscription(
            _name, from => from.Keys(Queue).FromNow(), into => into.Keys(_name), (_, keys) => keys.StringIncrement($"{{{_name}}}:sum")));
        await instance.RunsAsync();
        await Counter.In("keys", _name).LoseAsync(_client);
        await Keys.ListRightPushAsync(Queue, 1);
        await instance.ReportsAsync("its target has no progress");
    }

    [Fact]
    public async Task Events_come_typed_from_the_copy_and_then_as_they_are_persisted()
    {
        Service Start(Action<ClusterClientBuilder> add) => new(Connection, (client, services) =>
        {
            add(client);
            services.AddAkka("shop", (akka, provider) =>
                akka.WithReplicatedPersistence(provider.GetRequiredService<ClusterClient>(), journal => journal.Name = _name));
        });

        using var writer = Start(_ => { });
        await writer.StartAsync();
        var diary = writer.Get<ActorSystem>().ActorOf(Props.Create<ClusterClientTests.Diary>());
        await diary.Ask<string>("old", TestNode.Patience);
        string list = $"{{{_name}}}:events";
        using var reader = Start(client => client.AddSubscription(
            _name, from => from.Events<string>(), into => into.Keys(_name, keys => keys.KeyDelete(list)),
            (one, keys) => keys.Execute("RPUSH", list, $"{one.PersistenceId} {one.SequenceNr} {one.Event}")));
        await reader.StartAsync();
        var instance = new Subscriber(reader);
        await instance.RunsAsync();
        await diary.Ask<string>("new", TestNode.Patience);
        await instance.ReachesAsync("private-id 1 old,private-id 2 new", async () => string.Join(',', await Keys.ListRangeAsync(list)));
        await Task.WhenAll(reader.StopAsync(), writer.StopAsync());
    }

    [Fact]
    public void The_stored_progress_of_each_version_is_read() => Assert.Equal(
        new("table Orders of shop", "AYq3", Done: 250),
        Progress.Parse(Repository.Text("tests", "fixtures", "subscription-v1", "progress.json")));

    private static long AmountOf(KeyChange change) => change.Arguments.Sum(amount => (long)amount);

    private async Task<long> ConfirmedAsync()
    {
        using var http = new HttpClient { BaseAddress = node.Address };
        var all = System.Text.Json.JsonElement.Parse(await http.GetStringAsync("api/slots"));
        return all.GetProperty("shards")[0].GetProperty("slots").EnumerateArray()
            .Single(slot => slot.GetProperty("name").GetString() == $"subscription-{_name}").GetProperty("restartLsn").GetInt64();
    }

    private double Lag()
    {
        double lag = double.NaN;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument is { Meter.Name: "Cluster.Client", Name: "cluster.subscription.lag" })
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) => lag = _name.Equals(tags[0].Value) ? value : lag);
        listener.Start();
        listener.RecordObservableInstruments();
        return lag;
    }
}
