using Cluster.Simulation.Clients;
using Cluster.Simulation.Replicas;
using Cluster.Simulation.World;
using Cluster.Storage;

namespace Cluster.Simulation.Checks;

/// <summary>
/// S11: a key ends by a record of its leader, whose timestamp is not before the key's end; who reads sees that record's effect and nothing else. Each that is
/// committed stands in the key's history as a compare-and-delete of nobody's.
/// </summary>
public sealed class ExpiryChecker(SimulatedWorld world, int shard)
{
    /// <summary>Two leaders may each be off by the permitted skew, and measure with some error.</summary>
    private const long EarlyMax = 3 * SimulatedNode.SkewMaxMicros;

    private readonly Dictionary<RecordIdentity, (Lsn Lsn, int Key, long Value, long At)> _begun = [];

    /// <summary>By value: when its first write was to expire, in true time.</summary>
    private readonly Dictionary<long, long> _dueAt = [];

    /// <summary>Returns the expiry time of a value that the node writes now.</summary>
    public long Written(SimulatedNode node, long value, long livesFor)
    {
        _dueAt.TryAdd(value, world.Loop.Now + livesFor);
        return node.Hybrid.Now + livesFor;
    }

    public void Begun(RecordIdentity identity, Lsn lsn, int key, long value, long expiresAt, long timestamp)
    {
        if (timestamp < expiresAt)
            world.Fail($"shard {shard}: record {lsn} of time {timestamp} ends key {key}, whose time is {expiresAt}");
        if (world.Clocks.IsTimeKnowable && _dueAt.TryGetValue(value, out long dueAt) && dueAt - world.Loop.Now > EarlyMax)
            world.Fail($"shard {shard}: record {lsn} ends key {key} {(dueAt - world.Loop.Now) / 1e6:F3} s before its time");
        _begun[identity] = (lsn, key, value, world.Loop.Now);
    }

    public void Committed(Lsn lsn, RecordIdentity identity)
    {
        if (_begun.Count == 0 || !_begun.Remove(identity, out (Lsn Lsn, int Key, long Value, long At) expiry) || expiry.Lsn != lsn)
            return;
        world.Coverage.Expiries++;
        world.Clients.Expired(expiry.Key, expiry.Value, expiry.At);
    }
}
