using Akka.Actor;
using Cluster.Actors.Shards;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Reports;

namespace Cluster.Actors.Slots;

/// <summary>What the slot manager needs of its node.</summary>
internal sealed record SlotServices(ShardDirectory Directory, SlotPolicies Policies, Func<int, IActorRef?> ShardActor)
{
    /// <summary>The newest one that the node knows.</summary>
    public Func<TopologyContent?> Topology { get; init; } = static () => null;

    /// <inheritdoc cref="TopologyFreshness"/>
    internal Func<bool> IsTopologyCurrent { get; init; } = static () => true;

    internal LastingFailures Failures { get; init; } = new();

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>For the events of the history.</summary>
    public TimeProvider TimeOfDay { get; init; } = TimeProvider.System;
}
