using System.Collections.Immutable;

namespace Cluster.Shards.Topology.Placement;

internal enum PlacementStepKind : byte
{
    /// <summary>Nothing to do, or a learner has to catch up first; the core makes it a voter then.</summary>
    None = 0,

    /// <summary><see cref="ReplicaCore.AddReplica"/> with a vote.</summary>
    Add = 1,

    /// <summary><see cref="ReplicaCore.Remove"/>.</summary>
    Remove = 2,

    /// <summary><see cref="ReplicaCore.TransferLeadership"/>, because the leader's own replica is to be removed.</summary>
    TransferLeadership = 3,

    /// <summary>Adds a reader's replica, or takes the vote from a replica that is to be one.</summary>
    MakeReader = 4,
}

/// <summary>
/// The leader's next step from a shard's current members toward the desired placement. Pure.
/// Invariant: a voter is removed only when all desired nodes vote, so the number of live voters never drops below both the old and the new
/// count. If the plan changes midway, an unwanted learner is removed first.
/// </summary>
internal readonly record struct PlacementStep(PlacementStepKind Kind, Guid Node)
{
    public static PlacementStep Next(ImmutableArray<Guid> desired, Configuration configuration, Guid self) =>
        Next(desired, [], configuration, self);

    /// <param name="readers">One that is also desired becomes a voter.</param>
    internal static PlacementStep Next(ImmutableArray<Guid> desired, ImmutableArray<Guid> readers, Configuration configuration, Guid self)
    {
        foreach (var node in readers)
            if (!configuration.TryFind(node, out _)) return new PlacementStep(PlacementStepKind.MakeReader, node);
        if (desired.IsDefaultOrEmpty) return default;
        foreach (var (node, _) in configuration.Learners)
            if (!desired.Contains(node) && !(readers.Contains(node) && configuration.IsReader(node))) return Dismiss(node);
        if (configuration.Promoting > 0) return default;
        foreach (var node in desired)
            if (!configuration.IsVoter(node)) return new PlacementStep(PlacementStepKind.Add, node);

        bool isSurplus = false;
        foreach (var voter in configuration.Voters)
        {
            if (desired.Contains(voter.Node)) continue;
            if (voter.Node != self) return Dismiss(voter.Node);
            isSurplus = true;
        }

        return isSurplus ? new PlacementStep(PlacementStepKind.TransferLeadership, desired[0]) : default;

        PlacementStep Dismiss(Guid node) => new(readers.Contains(node) ? PlacementStepKind.MakeReader : PlacementStepKind.Remove, node);
    }
}
