using Cluster.Actors;
using Cluster.Actors.Shards;

namespace Cluster.Node.Hosting;

/// <summary>Computes readiness from published state only, so a probe wakes no shard. Thread-safe.</summary>
internal sealed class ShardAvailability(NodeContext node, ShardDirectory directory)
{
    private const int NamedShardsMax = 8;

    /// <summary>Whether every shard's leader is known, even if the local replica is still opening.</summary>
    public bool KnowsAllLeaders => Cells(from: 0).All(cell => LeaderOf(cell) is not null);

    /// <summary>A node that has just joined may learn of a leader before it has a link with it.</summary>
    public bool LacksLinkToLeader => Cells(from: 0).Any(cell => LeaderOf(cell) is { } leader && IsUnlinked(leader));

    public bool HasCutLink => node.Topology?.HasCutLink(node.Contact.Self.Id) == true;

    /// <summary>The leader according to the running local replica, or else according to the node reports.</summary>
    public Guid? LeaderOf(ShardCell cell) => cell.IsRunning ? cell.Leadership.Leader : ReportedLeader(cell);

    /// <summary>Why the node is not ready; null if it is.</summary>
    public string? Problem()
    {
        string?[] problems =
        [
            Describe("the replica on this node has failed", ShardId.Meta,
                cell => cell.HasLocalReplica && cell.State == ShardState.Fenced),
            Describe("the disk is full or cannot be written", 0, cell => cell is { IsRunning: true, IsDiskFull: true }),
            Describe("writes wait for the archive", 0, cell => cell is { State: ShardState.Leading, WritesStopped: true }),
            // The last report covers the moment during a leadership transfer when a replica knows no leader.
            Describe("no leader is reachable", 0,
                cell => (LeaderOf(cell) ?? ReportedLeader(cell)) is not { } leader || IsUnlinked(leader)),
        ];
        return string.Join("; ", problems.OfType<string>()) is { Length: > 0 } text ? text : null;
    }

    /// <summary>Commands need a peer link, but reports arrive without one.</summary>
    private bool IsUnlinked(Guid leader) => node.Links.All.Any(link => link.Node == leader && !link.Connected);

    private Guid? ReportedLeader(ShardCell cell) =>
        node.Members[cell.Shard].Leader is { } leader && node.Topology?.Hears(leader) == true ? leader : null;

    private string? Describe(string problem, int from, Func<ShardCell, bool> hasIt)
    {
        var shards = Cells(from).Where(hasIt).Select(cell => ShardId.TextOf(cell.Shard)).ToList();
        if (shards.Count == 0) return null;
        string more = shards.Count > NamedShardsMax ? $" and {shards.Count - NamedShardsMax} more" : "";
        return $"{problem} ({(shards.Count == 1 ? "shard" : "shards")} {string.Join(", ", shards.Take(NamedShardsMax))}{more})";
    }

    private IEnumerable<ShardCell> Cells(int from) => Enumerable.Range(from, directory.Shards - from).Select(shard => directory[shard]);
}
