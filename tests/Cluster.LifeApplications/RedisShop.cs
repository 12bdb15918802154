using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Cluster.Scenarios.Harness;
using StackExchange.Redis;

namespace Cluster.LifeApplications;

/// <summary>StackExchange.Redis with a subscription to key events.</summary>
internal sealed class RedisShop(Func<Task<IConnectionMultiplexer>> connect) : IShop
{
    private const string Orders = "shop:orders";
    private const int Markers = 5;

    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(20);

    /// <summary>The time in which an event, and any repetition of it, must arrive.</summary>
    private static readonly TimeSpan EventWindow = TimeSpan.FromMilliseconds(500);

    private readonly string _markerPrefix = $"marker:{Guid.NewGuid():N}:";
    private readonly ConcurrentQueue<string> _events = [];
    private IConnectionMultiplexer? _redis;
    private long? _reportedAt;
    private int _lastMarker;
    private volatile bool _hasReconnected;

    /// <summary>The first comes with the first order, because a resharding can warn only of commands that have run.</summary>
    private bool IsReportDue => _reportedAt is not { } last || Stopwatch.GetElapsedTime(last) > ReportInterval;

    public async Task OpenAsync()
    {
        var redis = await ConnectedAsync();
        await redis.GetDatabase().PingAsync();
        redis.ConnectionRestored += (_, _) => _hasReconnected = true;
        try
        {
            await SubscribeAsync(redis);
        }
        catch (RedisConnectionException failure)
        {
            // The library also asks each address that it has never reached. The check of events shows if the others listen.
            await Console.Error.WriteLineAsync($"not subscribed at every node: {failure.Message}");
            _hasReconnected = true;
        }
    }

    public async Task OrderAsync(int lane, string order)
    {
        var db = (await ConnectedAsync()).GetDatabase();
        await db.ListRightPushAsync(Orders, order);
        if (lane == 0 && IsReportDue) await ReportAsync(db, order);
    }

    public Outcome OutcomeOf(Exception failure) => failure switch
    {
        ReportException { InnerException: { } cause } => OutcomeOf(cause) == Outcome.Wrong ? Outcome.Wrong : Outcome.Unknown,
        RedisServerException when PlainShop.OutcomeOf(new Reply(ReplyKind.Error, failure.Message)) == Outcome.Wrong => Outcome.Wrong,
        RedisServerException or RedisConnectionException or RedisTimeoutException or RedisCommandException => IShop.Verdict(failure),
        _ => Outcome.Wrong,
    };

    public async Task<IEnumerable<string>> AnswerAsync(string request)
    {
        var redis = await ConnectedAsync();
        return request switch
        {
            "events" => await CountEventsAsync(redis),
            "primaries" => redis.GetServers().Where(server => server is { IsConnected: true, IsReplica: false })
                .Select(server => ((DnsEndPoint)server.EndPoint).Host),
            _ => (await redis.GetDatabase().ListRangeAsync(Orders)).Select(order => order.ToString()),
        };
    }

    /// <summary>Nothing but the addresses and the credentials. Only the nodes' steering moves this client.</summary>
    public static async Task<IConnectionMultiplexer> ConnectByDefaultAsync(Access access)
    {
        string addresses = string.Join(',', access.Hosts.Select(host => $"{host}:{Access.RespPort}"));
        var options = ConfigurationOptions.Parse($"{addresses},ssl=true,user={access.User},password={access.Password}");
        options.SslClientAuthenticationOptions = host => Trust.Of(access.Authority, host);
        return await ConnectionMultiplexer.ConnectAsync(options);
    }

    /// <summary>A failure is not kept.</summary>
    private async Task<IConnectionMultiplexer> ConnectedAsync() => _redis ??= await connect();

    /// <summary>A job that runs now and then. Like most programs for one Redis, it combines keys that have no hash tag.</summary>
    private async Task ReportAsync(IDatabase db, string order)
    {
        _reportedAt = Stopwatch.GetTimestamp();
        try
        {
            var parts = Enumerable.Range(0, 4).Select(part => KeyValuePair.Create<RedisKey, RedisValue>($"report:{part}", order));
            await db.StringSetAsync([.. parts]);
        }
        catch (Exception failure)
        {
            throw new ReportException(failure);
        }
    }

    private async Task SubscribeAsync(IConnectionMultiplexer redis)
    {
        var channel = RedisChannel.KeyEvent(KeyNotificationType.Set);
        _hasReconnected = false;
        await redis.GetSubscriber().UnsubscribeAsync(channel);
        await redis.GetSubscriber().SubscribeAsync(channel, (_, key) =>
        {
            if (key.StartsWith(_markerPrefix)) _events.Enqueue(key!);
        });
    }

    /// <summary>Sets some new keys, and returns the number of events for each.</summary>
    private async Task<IEnumerable<string>> CountEventsAsync(IConnectionMultiplexer redis)
    {
        string[] keys = [.. Enumerable.Range(0, Markers).Select(_ => _markerPrefix + Interlocked.Increment(ref _lastMarker))];
        foreach (string key in keys) await redis.GetDatabase().StringSetAsync(key, 1, TimeSpan.FromMinutes(1));
        await Task.Delay(EventWindow);
        int[] counts = [.. keys.Select(key => _events.Count(seen => seen == key))];

        // After some seconds without any server, the library forgets this kind of subscription. It does so with Valkey too.
        if (_hasReconnected && counts.Sum() == 0) await SubscribeAsync(redis);
        return counts.Select(count => $"{count}");
    }

    /// <summary>The order before the report is stored, so this is never a refusal.</summary>
    private sealed class ReportException(Exception cause) : Exception("the report has failed", cause);
}
