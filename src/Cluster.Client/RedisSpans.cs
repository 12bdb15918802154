using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using ClusterConnections;
using StackExchange.Redis.Profiling;

namespace Cluster.Client;

/// <summary>The Redis commands of a client that are not reported yet. They outlast their multiplexers. Thread-safe.</summary>
internal sealed class RedisSpans
{
    private const int PendingMax = 100_000;

    /// <summary>The library never reports some commands, such as those of a transaction that it has not sent.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly ConcurrentQueue<(ProfilingSession Session, ActivityContext Parent, long Began)> _pending = [];
    private readonly Lock _reporting = new();
    private int _pendingCount;

    /// <summary>The library calls it for each command, on the caller's thread.</summary>
    public ProfilingSession? Begin()
    {
        if (!Operation.IsObserved || Volatile.Read(ref _pendingCount) >= PendingMax) return null;
        var session = new ProfilingSession();
        _pending.Enqueue((session, Activity.Current?.Context ?? default, Stopwatch.GetTimestamp()));
        Interlocked.Increment(ref _pendingCount);
        return session;
    }

    /// <summary>On return, every command that had ended before the call is reported.</summary>
    public void ReportEnded()
    {
        // The caller's span would adopt all commands without one.
        var current = Activity.Current;
        Activity.Current = null;
        lock (_reporting)
        {
            for (int left = Volatile.Read(ref _pendingCount); left > 0 && _pending.TryDequeue(out var one); left--)
            {
                var ended = one.Session.FinishProfiling().ToArray();
                foreach (var command in ended) Report(command, one.Parent);
                if (ended is [] && Stopwatch.GetElapsedTime(one.Began) < Patience) _pending.Enqueue(one);
                else Interlocked.Decrement(ref _pendingCount);
            }
        }

        Activity.Current = current;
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
}
