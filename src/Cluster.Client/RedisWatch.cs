using Microsoft.Extensions.Logging;
using StackExchange.Redis;
using StackExchange.Redis.Profiling;

namespace Cluster.Client;

/// <summary>
/// Reports the commands of a multiplexer, and logs the changes of its primaries. The library has no event for either, so a timer looks.
/// Only the multiplexer refers to this, and the timer ends when both are collected.
/// </summary>
internal sealed class RedisWatch
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly ConnectionMultiplexer _redis;
    private readonly RedisSpans _spans;
    private readonly ILogger _log;
    private readonly Timer _timer;
    private string _primaries = "";

    private RedisWatch(ConnectionMultiplexer redis, RedisSpans spans, ILogger log)
    {
        _redis = redis;
        _spans = spans;
        _log = log;
        // The timer must not keep the scopes of its first caller.
        using (ExecutionContext.IsFlowSuppressed() ? null : (IDisposable)ExecutionContext.SuppressFlow())
            _timer = new(Tick, new WeakReference<RedisWatch>(this), Timeout.Infinite, Timeout.Infinite);
    }

    public static void Attach(ConnectionMultiplexer redis, RedisSpans spans, ILogger log)
    {
        var watch = new RedisWatch(redis, spans, log);
        redis.RegisterProfiler(watch.Begin);
        watch.Look();
    }

    private static void Tick(object? reference)
    {
        if (((WeakReference<RedisWatch>)reference!).TryGetTarget(out var watch)) watch.Look();
    }

    /// <summary>Through this method the multiplexer keeps the watch alive.</summary>
    private ProfilingSession? Begin() => _spans.Begin();

    private void Look()
    {
        _spans.ReportEnded();
        LogPrimaries();
        _timer.Change(Interval, Timeout.InfiniteTimeSpan);
    }

    private void LogPrimaries()
    {
        if (!_log.IsEnabled(LogLevel.Information)) return;
        var serving = _redis.GetServers().Where(server => server is { IsConnected: true, IsReplica: false });
        string primaries = string.Join(", ", serving.Select(server => EndPointCollection.ToString(server.EndPoint)).Order());
        if (primaries == "" || primaries == _primaries) return;
        if (_primaries != "") _log.Moved("Redis", _primaries, primaries);
        _primaries = primaries;
    }
}
