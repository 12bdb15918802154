using System.Collections.Concurrent;
using Cluster.Client;
using Cluster.Feed;
using StackExchange.Redis;

namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

/// <summary>Keys that get a name with the prefix from another key.</summary>
[Trait("Tier", "2")]
public sealed class ArrivingKeyTests(TestNode node) : IClassFixture<TestNode>, IAsyncLifetime
{
    private readonly string _name = Service.NewName();
    private readonly ClusterClient _client = new($"Hosts={node.Host};Timeout=90");
    private IConnectionMultiplexer _redis = null!;

    private string Connection => $"Hosts={node.Host};Timeout=90";

    private string Prefix => $"{{{_name}}} job/";

    private string Temporary => $"{{{_name}}}new";

    public async Task InitializeAsync() => _redis = await _client.ConnectRedisAsync(options => options.AsyncTimeout = 90_000);

    public async Task DisposeAsync()
    {
        await _client.GetFeed($"subscription-{_name}").DropAsync();
        await _redis.DisposeAsync();
        await _client.DisposeAsync();
    }

    [Theory, InlineData("reset"), InlineData("no reset"), InlineData("from now")]
    public async Task The_handler_gets_the_value_of_a_renamed_key_and_no_new_copy(string kind)
    {
        ConcurrentQueue<string> seen = [];
        void Note(KeyChange change) => seen.Enqueue($"{change}".Replace(Prefix, ""));
        await RunAsync("HSET $ a 1");
        await using var instance = await Subscriber.StartAsync(Connection, client =>
        {
            if (kind == "reset")
            {
                client.AddSubscription(
                    _name, from => from.Keys(Prefix), into => into.Keys(_name, _ => seen.Enqueue("reset")), (change, _) => Note(change));
                return;
            }

            client.AddSubscription(
                _name, from => kind == "from now" ? from.Keys(Prefix).FromNow() : from.Keys(Prefix),
                (change, _) => Task.Run(() => Note(change)));
        });
        await instance.RunsAsync();
        await RunAsync("RENAME $ @1", "RPUSH $ x y", "RENAME $ @1", "RENAME @1 @2");
        string expected = $"{(kind == "reset" ? "reset," : "")}hset 1 a 1,del 1,rpush 1 x y,rpush 2 x y,del 1";
        await instance.ReachesAsync(expected, () => Task.FromResult(string.Join(',', seen)));
    }

    [Fact]
    public async Task Each_type_arrives_as_a_copy_has_it_while_a_slot_of_all_keys_keeps_its_copyfrom_elsewhere()
    {
        string many = string.Join(' ', Enumerable.Range(0, 6000));
        string[][] values =
        [
            ["SET $ text"], [$"SET $ {new string('x', 200_000)}"], [$"RPUSH $ {many}"], [$"SADD $ {many}"], [$"ZADD $ {many}"],
            [$"HSET $ {many}", "HEXPIRE $ 9000 FIELDS 1 2"], ["HSET $ a 1", "HEXPIRE $ 500 FIELDS 1 a"], ["JSON.SET $ . {\"a\":[1,2]}"],
            ["XADD $ 1-1 a b", "XADD $ 2-1 c d", "XGROUP CREATE $ g 0", "XREADGROUP GROUP g c STREAMS $ >"], ["PFADD $ a"],
        ];
        using var feed = _client.CreateFeed($"subscription-{_name}", takesEdits: false, FeedSource.Keys(Prefix));
        using var all = _client.CreateFeed(_name, takesEdits: false, source: null);
        await feed.CreateAsync();
        await all.CreateAsync();
        string cursor = await NowAsync(feed), allCursor = await NowAsync(all);
        foreach (var (number, value) in values.Index())
        {
            await RunAsync([.. value, "EXPIRE $ 7000", $"COPY $ @copied{number}", $"COPY $ @moved{number} DB 1", $"RENAME $ @{number}"]);
            await _redis.GetDatabase(1).KeyMoveAsync($"{Prefix}moved{number}", 0);
        }

        await RunAsync("SADD $ 1", "SUNIONSTORE @stored $", $"RENAME $ {Temporary}2");
        var changes = await ReadAsync(feed, cursor);
        Assert.Equal(Elements(await ReadAsync(feed, cursor: null)), Elements(changes));
        Assert.Equal(3 * values.Length + 1, changes.DistinctBy(change => Convert.ToHexString(change.Key.Span)).Count());
        Assert.Single(await ReadAsync(all, allCursor), change => change.Operation == "copyfrom");
        await all.DropAsync();
    }

    [Fact]
    public async Task A_key_that_is_too_large_for_the_feed_is_renamed_and_stops_a_subscription_that_takes_no_copy()
    {
        for (int i = 0; i < 70; i++) await _redis.GetDatabase().ListRightPushAsync(Temporary, new byte[1 << 20]);
        await using var instance = await Subscriber.StartAsync(Connection, client => client.AddSubscription(
            _name, from => from.Keys(Prefix).FromNow(), (change, _) => throw new FormatException($"{change}")));
        await instance.RunsAsync();
        await RunAsync("RENAME $ @1");
        await instance.ReportsAsync("too large for the feed was renamed");
        Assert.Equal(70, await _redis.GetDatabase().ListLengthAsync($"{Prefix}1"));
        await RunAsync("DEL @1");
    }

    private static async Task<string> NowAsync(FeedClient feed) => (await feed.ReadAsync(range: FeedRange.FromNow).FirstAsync()).Cursor;

    private static async Task<List<FeedChange>> ReadAsync(FeedClient feed, string? cursor) =>
        await feed.ReadAsync(cursor, FeedRange.UntilNow).SelectMany(batch => batch.Changes).ToListAsync();

    /// <summary>For each key, its arguments in order. A copy divides them among other changes.</summary>
    private static List<string> Elements(List<FeedChange> changes) =>
    [
        .. changes.GroupBy(change => $"{change.Database} {Convert.ToHexString(change.Key.Span)} {change.Operation}")
            .Select(same => same.Key + string.Join(' ', same.SelectMany(one => one.Arguments).Select(one => Convert.ToHexString(one.Span))))
            .Order(),
    ];

    /// <summary>$ stands for the key outside the prefix, and @ for the prefix.</summary>
    private async Task RunAsync(params string[] commands)
    {
        foreach (string[] words in commands.Select(command => command.Split(' ')))
        {
            object[] arguments = [.. words[1..].Select(word => word == "$" ? Temporary : word.Replace("@", Prefix))];
            await _redis.GetDatabase().ExecuteAsync(words[0], arguments);
        }
    }
}
