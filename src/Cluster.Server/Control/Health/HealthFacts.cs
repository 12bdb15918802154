using System.Collections.Immutable;
using Cluster.Commands.Placement;
using Cluster.Shards.Contracts;
using Cluster.Shards.Topology;

namespace Cluster.Server.Control.Health;

/// <param name="Unheard">The nodes that it does not hear.</param>
/// <param name="IsBehindCut">It is not reached from here, but other nodes hear it.</param>
internal sealed record NodeFacts(
    Guid Id, string Name, NodeDuty Duty, bool IsReached, ImmutableArray<Guid> Unheard, bool IsBehindCut = false)
{
    public string Region { get; init; } = "";

    /// <summary>Null unless it has just answered.</summary>
    public string? Release { get; init; }

    /// <summary>It has lost its disk, and a new node runs at its address.</summary>
    public bool IsSuperseded { get; init; }

    /// <summary>Why it answers every command with -LOADING; null if it does not, or has not said so.</summary>
    public string? Loading { get; init; }

    /// <summary>Its Akka address, if that is not yet the one in the topology.</summary>
    public string? NewAddress { get; init; }

    public bool Runs => IsReached || IsBehindCut;

    public bool IsReader { get; init; }

    /// <summary>It is to have its share of the replicas that vote.</summary>
    public bool Serves => Duty == NodeDuty.Serving && !IsReader;

    public bool TakesReplicas => Runs && Serves;

    public bool IsLinkedWith(NodeFacts other) => !Unheard.Contains(other.Id) && !other.Unheard.Contains(Id);
}

internal sealed record ReplicaFacts(NodeFacts Node, bool Votes, ReplicaCondition Condition)
{
    /// <summary>It would store a record now.</summary>
    public bool IsInService => Condition is ReplicaCondition.Current or ReplicaCondition.Damaged or ReplicaCondition.Rebuilding;

    public bool IsFull => Condition is ReplicaCondition.DiskFull or ReplicaCondition.MemoryFull;

    /// <summary>It answers its leader, which is enough for reads.</summary>
    public bool Runs =>
        IsInService || IsFull || Condition is ReplicaCondition.Behind or ReplicaCondition.Waiting or ReplicaCondition.Stopping;
}

/// <param name="LastLeader">The newest one that is known, dead or alive.</param>
/// <param name="Planned">The nodes that it is to have.</param>
internal sealed record ShardFacts(int Shard, long Term, Guid? LastLeader, ReplicaFacts[] Replicas, ImmutableArray<Guid> Planned)
{
    public ShardLife Life { get; init; }

    public bool IsPinned { get; init; }

    /// <summary>Those that it is to have. They are no copies for the verdict.</summary>
    public ReplicaFacts[] Readers { get; init; } = [];

    public long CommitLsn { get; init; }

    public long Bytes { get; init; }

    public ReplicaFacts[] Voters { get; } = Array.FindAll(Replicas, replica => replica.Votes);

    public NodeFacts[] VoterNodes { get; } = [.. Replicas.Where(replica => replica.Votes).Select(replica => replica.Node)];

    /// <summary>The error that its leader gives every write, by that node's own word.</summary>
    public string? Error { get; init; }

    public bool IsMeta => Shard == ShardId.Meta;

    public int Majority => Voters.Length / 2 + 1;

    /// <summary>Null unless it runs, and so does a majority. An idle leader does not notice that its followers are gone.</summary>
    public NodeFacts? Leader =>
        On(LastLeader) is { Runs: true, Condition: not ReplicaCondition.Waiting } leader && Voters.Count(voter => voter.Runs) >= Majority
            ? leader.Node
            : null;

    /// <summary>Voters in service that all reach each other. Of two with a cut link, only one counts.</summary>
    /// <param name="remains">Those that count at all.</param>
    public List<NodeFacts> Storing(Func<NodeFacts, bool>? remains = null)
    {
        List<NodeFacts> linked = [];
        foreach (var voter in Voters.OrderBy(voter => voter.Node.Unheard.Length))
            if (voter.IsInService && remains?.Invoke(voter.Node) != false && linked.TrueForAll(voter.Node.IsLinkedWith))
                linked.Add(voter.Node);
        return linked;
    }

    public ReplicaFacts? On(Guid? node) => Array.Find(Replicas, replica => replica.Node.Id == node);

    public ReplicaFacts? ReaderOn(Guid node) => Array.Find(Readers, reader => reader.Node.Id == node);

    public bool Involves(Guid node) => On(node) is not null || Planned.Contains(node);
}
