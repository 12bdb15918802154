using System.Collections.Concurrent;
using Cluster.Platform.Memory;
using Cluster.Server.Settings;
using Cluster.Shards.Threads;

namespace Cluster.Server.Redis;

/// <summary>Closes connections that stall, and the largest ones when all together hold too much memory. Any thread.</summary>
internal sealed class ClientGuard(ClientLimits limits, MemoryBudget? budget = null)
{
    public static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>While others wait for the memory that a client holds, it may stall only this long.</summary>
    private static readonly TimeSpan StallInShortage = TimeSpan.FromSeconds(5);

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

    public MemoryBudget Budget { get; } = budget ?? MemoryBudget.OfProcess;

    public InputTurns Turns { get; } = new(budget ?? MemoryBudget.OfProcess);

    /// <summary>The evictions lag behind.</summary>
    public bool IsOverrun => Bytes > Budget.ClientBytesMax / 8 * 9;

    private long BytesMax => Math.Min(_limits.MemoryBytesMax, Budget.ClientBytesMax);

    public void Add(RespConnection connection) => _connections[connection] = true;

    public void Remove(RespConnection connection) => _connections.TryRemove(connection, out _);

    public void Charge(long bytes)
    {
        Budget.ChargeClients(bytes);
        if (Interlocked.Add(ref _bytes, bytes) > BytesMax && bytes > 0 && Interlocked.Exchange(ref _isEvictionQueued, 1) == 0)
            NodePools.PostForClients(EvictLargest);
    }

    /// <summary>Stalls are counted in ticks, so a pause of this process is not held against its clients.</summary>
    public void Tick()
    {
        long stallTicksMax = TicksOf(_limits.StallTimeout), idleTicksMax = TicksOf(_limits.IdleTimeout);
        long heldBytes = 0;
        foreach (var (connection, _) in _connections)
        {
            heldBytes += connection.HeldBytes;
            long stalledTicks = connection.CountStall(), idleTicks = connection.CountIdle();
            if (stalledTicks > stallTicksMax && connection.WaitsForTurn)
                connection.Evict("the node had no memory for the command within cluster.resp.stall-timeout (cluster.memory-limit)");
            else if (stalledTicks > stallTicksMax)
                connection.Evict("the client stalled in a command, in a reply or before AUTH (cluster.resp.stall-timeout)");
            else if (Math.Max(stalledTicks, idleTicks) > TicksOf(StallInShortage) && HoldsUpOthers(connection))
                connection.Evict("the client stalled while others needed its memory (cluster.memory-limit)");
            if (connection.WaitsUnwatched) connection.Evict("the client sent too much behind a blocked command");
            if (idleTicks > idleTicksMax && !connection.WaitsForTurn) connection.Close();
            if (connection.ExceedsOutputLimit(_limits))
                connection.Evict("the client has too much unread output (client-output-buffer-limit)");
        }

        // Small holdings never reach the counter, and the limit falls as keys and other work grow.
        if (heldBytes > BytesMax) EvictLargest();
        Turns.Grant();
    }

    private bool HoldsUpOthers(RespConnection connection) => !connection.WaitsForTurn && !connection.Session.NoEvict
        && ((connection.HasTurn && Turns.HasWaiting) || (connection.HeldBytes >= InputTurns.CommandBytesMin && Budget.AreClientsNearLimit));

    private static long TicksOf(TimeSpan timeout) => timeout == TimeSpan.Zero ? long.MaxValue : timeout.Ticks / TickInterval.Ticks;

    public void EvictLargest()
    {
        lock (_evicting)
        {
            Interlocked.Exchange(ref _isEvictionQueued, 0);
            // Connections that are already evicted are about to free their memory.
            var open = _connections.Keys.Where(one => one.EvictedBecause is null).Select(one => (one, one.HeldBytes)).ToList();
            long excess = open.Sum(entry => entry.HeldBytes) - BytesMax;
            string setting = _limits.MemoryBytesMax <= Budget.ClientBytesMax ? "cluster.resp.max-memory" : "cluster.memory-limit";
            // A client that does not read will not give its memory back, but a large write soon will.
            var victims = open.Where(entry => !entry.one.Session.NoEvict).OrderByDescending(entry =>
                (entry.HeldBytes >= InputTurns.CommandBytesMin && entry.one.HasUnreadOutput, entry.HeldBytes));
            foreach (var (connection, bytes) in victims)
            {
                if (excess <= 0) return;
                connection.Evict($"clients hold too much memory, and this one held the most ({setting})");
                excess -= bytes;
            }
        }
    }
}
