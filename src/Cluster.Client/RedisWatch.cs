using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Cluster.Sqlite.Client;
using ClusterConnections;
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
    private const int PendingMax = 100_000;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    /// <summary>The library never reports some commands, such as those of a transaction that it has not sent.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly ConcurrentQueue<(ProfilingSession Session, ActivityContext Parent, long Began)> _pending = [];
    private readonly ConnectionMultiplexer _redis;
    private readonly ILogger _log;
    private readonly Timer _timer;
    private int _pendingCount;
    private string _primaries = "";

    private RedisWatch(ConnectionMultiplexer redis, ILogger log)
    {
        _redis = redis;
        _log = log;
        // Otherwise the span of the first caller would adopt all commands without one.
        using (ExecutionContext.IsFlowSuppressed() ? null : (IDisposable)ExecutionContext.SuppressFlow())
            _timer = new(Tick, new WeakReference<RedisWatch>(this), Timeout.Infinite, Timeout.Infinite);
    }

    public static void Attach(ConnectionMultiplexer redis, ILogger log)
    {
        var watch = new RedisWatch(redis, log);
        redis.RegisterProfiler(watch.Begin);
        watch.Look();
    }

    private static void Tick(object? reference)
    {
        if (((WeakReference<RedisWatch>)reference!).TryGetTarget(out var watch)) watch.Look();
    }

    private static void Report(IProfiledCommand command, ActivityContext parent)
    {
        (string, int)? node = command.EndPoint switch
        {
            DnsEndPoint named => (named.Host, named.Port),
            IPEndPoint address => (address.Address.ToString(), address.Port),
            _ => null,
        };
        Operation.Report("redis", $"{Math.Max(command.Db, 0)}", command.Command, node, parent, command.CommandCreated, command.ElapsedTime);
    }

    /// <summary>The library calls it for each command, on the caller's thread.</summary>
    private ProfilingSession? Begin()
    {
        if (!Operation.IsObserved || Volatile.Read(ref _pendingCount) >= PendingMax) return null;
        var session = new ProfilingSession();
        _pending.Enqueue((session, Activity.Current?.Context ?? default, Stopwatch.GetTimestamp()));
        Interlocked.Increment(ref _pendingCount);
        return session;
    }

    private void Look()
    {
        ReportEnded();
        LogPrimaries();
        _timer.Change(Interval, Timeout.InfiniteTimeSpan);
    }

    private void ReportEnded()
    {
        for (int left = Volatile.Read(ref _pendingCount); left > 0 && _pending.TryDequeue(out var one); left--)
        {
            var ended = one.Session.FinishProfiling().ToArray();
            foreach (var command in ended) Report(command, one.Parent);
            if (ended is [] && Stopwatch.GetElapsedTime(one.Began) < Patience) _pending.Enqueue(one);
            else Interlocked.Decrement(ref _pendingCount);
        }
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
