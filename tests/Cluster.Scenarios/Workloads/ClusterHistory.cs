using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Workloads;

internal readonly record struct Voter(string Node, string Region);

/// <summary>A shard of a healthy cluster, with the lowest and highest term that any node reported.</summary>
internal sealed record ShardSample(long LowestTerm, long HighestTerm, Voter[] Voters)
{
    /// <summary>Tells the shards before a resharding from those after it.</summary>
    public int Number { get; init; }

    /// <summary>Its first hash slot of database 0. Null if the shards have equal ranges.</summary>
    public int? FirstSlot { get; init; }
}

/// <summary>All shards, as the nodes described them between two timestamps.</summary>
internal sealed record ClusterSample(long Begin, long End, ShardSample[] Shards)
{
    public ShardSample ShardOf(string key) =>
        Shards.Where(shard => shard.FirstSlot <= Keys.HashSlotOf(key)).MaxBy(shard => shard.FirstSlot)
        ?? Shards[Keys.ShardOf(key, Shards.Length)];
}

/// <summary>A time in which a node certainly made nothing durable: it was dead or stopped, or its disk hung.</summary>
internal sealed record Outage(string Node, long Begin, long End);

/// <summary>The cluster events on which the guarantees of commit policies depend.</summary>
internal sealed class ClusterHistory
{
    /// <summary>In order. The first precedes every write, the last follows every write.</summary>
    public List<ClusterSample> Samples { get; } = [];

    public List<Outage> Outages { get; } = [];
}
