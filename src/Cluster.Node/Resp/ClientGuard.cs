using System.Collections.Concurrent;

namespace Cluster.Node.Resp;

/// <summary>Closes connections that stall, and the largest ones when all together hold too much memory. Any thread.</summary>
internal sealed class ClientGuard(ClientLimits limits) : IThreadPoolWorkItem
{
    public static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<RespConnection, bool> _connections = new();
    private readonly Lock _evicting = new();
    private volatile ClientLimits _limits = limits;
    private long _bytes;
    private int _isEvictionQueued;

    public ClientLimits Limits { get => _limits; set => _limits = value; }

    /// <summary>The most connections that the limit of open files allows.</summary>
    public int ConnectionCapacity { get; init; } = int.MaxValue;

    /// <summary>Held by all connections, each rounded down to 64 KiB.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    public void Add(RespConnection connection) => _connections[connection] = true;

    public void Remove(RespConnection connection) => _connections.TryRemove(connection, out _);

    public void Charge(long bytes)
    {
        if (Interlocked.Add(ref _bytes, bytes) > _limits.MemoryBytesMax && bytes > 0 && Interlocked.Exchange(ref _isEvictionQueued, 1) == 0)
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    /// <summary>Stalls are counted in ticks, so a pause of this process is not held against its clients.</summary>
    public void Tick()
    {
        long stallTicksMax = TicksOf(_limits.StallTimeout), idleTicksMax = TicksOf(_limits.IdleTimeout);
        foreach (var (connection, _) in _connections)
        {
            if (connection.CountStall() > stallTicksMax)
                connection.Evict("the client stalled in a command, in a reply or before AUTH (cluster.resp.stall-timeout)");
            if (connection.CountIdle() > idleTicksMax) connection.Close();
            if (connection.ExceedsOutputLimit(_limits))
                connection.Evict("the client has too much unread output (client-output-buffer-limit)");
        }
    }

    private static long TicksOf(TimeSpan timeout) => timeout == TimeSpan.Zero ? long.MaxValue : timeout.Ticks / TickInterval.Ticks;

    void IThreadPoolWorkItem.Execute()
    {
        lock (_evicting)
        {
            Volatile.Write(ref _isEvictionQueued, 0);
            // Connections that are already evicted are about to free their memory.
            var open = _connections.Keys.Where(one => one.EvictedBecause is null).Select(one => (one, one.HeldBytes)).ToList();
            long excess = open.Sum(entry => entry.HeldBytes) - _limits.MemoryBytesMax;
            foreach (var (connection, bytes) in open.Where(entry => !entry.one.Session.NoEvict).OrderByDescending(entry => entry.HeldBytes))
            {
                if (excess <= 0) return;
                connection.Evict("clients hold too much memory, and this one held the most (cluster.resp.max-memory)");
                excess -= bytes;
            }
        }
    }
}
