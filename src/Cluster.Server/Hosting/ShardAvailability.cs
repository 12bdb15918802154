using Cluster.Actors;
using Cluster.Actors.Shards;
using Cluster.Actors.Topology;
using Cluster.Actors.Topology.Placement;

namespace Cluster.Node.Hosting;

/// <summary>Computes readiness from published state only, so a probe wakes no shard. Thread-safe.</summary>
internal sealed class ShardAvailability(NodeContext node, ShardDirectory directory)
{
    private const int NamedShardsMax = 8;

    private volatile bool _hasCaughtUp;

    /// <summary>Whether every shard's leader is known, even if the local replica is still opening.</summary>
    public bool KnowsAllLeaders => Serving.All(cell => LeaderOf(cell) is not null);

    /// <summary>A node that has just joined may learn of a leader before it has a link with it.</summary>
    public bool LacksLinkToLeader => Serving.Any(cell => LeaderOf(cell) is { } leader && IsUnlinked(leader));

    public bool HasCutLink => node.Topology?.HasCutLink(Self) == true;

    public bool HearsAll => node.Topology is { } topology && !topology.Levels.Contains(null);

    private Guid Self => node.Contact.Self.Id;

    /// <summary>Clients need neither the children of a move nor retired shards.</summary>
    private IEnumerable<ShardCell> Serving => directory.Serving;

    private IEnumerable<ShardCell> ServingAndMeta => Serving.Prepend(directory[ShardId.Meta]);

    /// <summary>The leader according to the running local replica, or else according to the node reports.</summary>
    public Guid? LeaderOf(ShardCell cell) => cell.IsRunning ? cell.Leadership.Leader : ReportedLeader(cell);

    /// <summary>Why the node is not ready; null if it is.</summary>
    public string? Problem()
    {
        string?[] problems =
        [
            Describe("the replica on this node has failed", ServingAndMeta,
                cell => cell.HasLocalReplica && cell.State == ShardState.Fenced),
            Describe("the disk is full or cannot be written", Serving, cell => cell is { IsRunning: true, IsDiskFull: true }),
            Describe("writes wait for the archive", Serving, cell => cell is { State: ShardState.Leading, WritesStopped: true }),
            // The last report covers the moment during a leadership transfer when a replica knows no leader.
            Describe("no leader is reachable", Serving,
                cell => (LeaderOf(cell) ?? ReportedLeader(cell)) is not { } leader || IsUnlinked(leader)),
        ];
        return string.Join("; ", problems.OfType<string>()) is { Length: > 0 } text ? text : null;
    }

    /// <summary>
    /// Why clients and a rolling restart should pass this node over; null if not. Only causes that set it apart from the other nodes
    /// count. Lag counts only until the replicas have caught up once: under overload every node has a replica that lags.
    /// </summary>
    public string? OwnProblem()
    {
        if (node.Topology is not { } topology) return "starting";
        int heard = topology.Content.Nodes.Count(other => other.Id == Self || topology.Hears(other.Id));
        if (2 * heard <= topology.Levels.Length && !Serving.Any(cell => LeaderOf(cell) is { } leader && !IsUnlinked(leader)))
            return "this node reaches no leader and no majority of the nodes";

        bool Lags(ShardCell cell) => topology.Content.PlacementOf(cell.Shard).Contains(Self) && !IsInService(cell, Self);
        if (_hasCaughtUp || (_hasCaughtUp = !ServingAndMeta.Any(Lags))) return null;

        // Without a leader there is nothing to catch up with, on any node.
        return Describe("the replica on this node is catching up", ServingAndMeta,
            cell => Lags(cell) && (LeaderOf(cell) ?? ReportedLeader(cell)) is not null);
    }

    /// <summary>Why the shards do not have all the replicas that the nodes allow, as far as this node can see; null if they have.</summary>
    public string? ReplicationProblem()
    {
        if (node.Topology is not { Content: var content } topology) return "starting";
        int serving = content.Nodes.Count(other => content.MarkOf(other.Id).Duty == NodeDuty.Serving);
        var cells = directory.Running.Prepend(directory[ShardId.Meta]);
        if (Describe("this node's files are damaged", cells, cell => cell.Damage.Ranges.Count > 0) is { } damage) return damage;
        return Describe("not all replicas are in service", cells, cell =>
        {
            var placed = content.PlacementOf(cell.Shard);
            bool isPlanned = content.IsPinned(cell.Shard)
                || placed.Length >= PlacementPlanner.ReplicasOf(cell.Shard, content.Replicas, serving);
            return !isPlanned || ReportedLeader(cell) is null || !node.Members[cell.Shard].Voters.ToHashSet().SetEquals(placed)
                || placed.Any(voter => !topology.Hears(voter) || (placed.Contains(Self) && !IsInService(cell, voter)));
        });
    }

    private static bool IsInService(ShardCell cell, Guid voter) => cell.IsRunning && cell.Replicas.Any(replica =>
        replica is { Role: not ShardRole.Learner, State: ShardState.Replicating or ShardState.Leading } && replica.Node == voter);

    /// <summary>Commands need a peer link, but reports arrive without one.</summary>
    private bool IsUnlinked(Guid leader) => node.Links.All.Any(link => link.Node == leader && !link.Connected);

    private Guid? ReportedLeader(ShardCell cell) =>
        node.Members[cell.Shard].Leader is { } leader && node.Topology?.Hears(leader) == true ? leader : null;

    private static string? Describe(string problem, IEnumerable<ShardCell> cells, Func<ShardCell, bool> hasIt)
    {
        var shards = cells.Where(hasIt).Select(cell => ShardId.TextOf(cell.Shard)).ToList();
        if (shards.Count == 0) return null;
        string more = shards.Count > NamedShardsMax ? $" and {shards.Count - NamedShardsMax} more" : "";
        return $"{problem} ({(shards.Count == 1 ? "shard" : "shards")} {string.Join(", ", shards.Take(NamedShardsMax))}{more})";
    }
}
