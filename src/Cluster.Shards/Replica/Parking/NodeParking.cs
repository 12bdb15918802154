using System.Collections.Concurrent;
using Cluster.Shards.Clocks;

namespace Cluster.Shards.Replica.Parking;

/// <summary>This node's parked shards: one <see cref="NodePair"/> for each node that it has linked to. Thread-safe.</summary>
internal sealed class NodeParking(TimeProvider time) : IShardParking
{
    private readonly ConcurrentDictionary<Guid, NodePair> _pairs = new();
    private readonly MonotonicClock _clock = new(time);

    /// <summary>
    /// Whether a pair may be vouching for a shard, indexed by shard + 1. It only lets <see cref="Disturb"/> skip the locks.
    /// </summary>
    private readonly bool[] _parked = new bool[1 + ShardMap.NumbersMax];

    public long Now => _clock.Now;

    /// <summary><paramref name="news"/> is called when a heartbeat should be sent soon. It must only post a message.</summary>
    public NodePair Open(Guid node, Action news)
    {
        // The pair outlives its link: a shard woken by the close still needs its credits.
        var pair = _pairs.GetOrAdd(node, static (_, first) => new NodePair(first), news);
        pair.Open(news);
        return pair;
    }

    public bool Vouch(Guid node, int shard, long term)
    {
        if (!_pairs.TryGetValue(node, out var pair) || shard + 1 >= _parked.Length) return false;
        Volatile.Write(ref _parked[shard + 1], true);
        return pair.Vouch(shard, term, Now);
    }

    public ParkedContact Leave(Guid node, int shard)
    {
        if (shard + 1 < _parked.Length) Volatile.Write(ref _parked[shard + 1], false);
        return _pairs.TryGetValue(node, out var pair) ? pair.Leave(shard) : default;
    }

    public ParkedContact Contact(Guid node, int shard) => _pairs.TryGetValue(node, out var pair) ? pair.Contact(shard) : default;

    public void Disturb(int shard)
    {
        if (shard + 1 >= _parked.Length || !Volatile.Read(ref _parked[shard + 1])) return;
        foreach (var (_, pair) in _pairs) pair.Withdraw(shard);
    }
}
