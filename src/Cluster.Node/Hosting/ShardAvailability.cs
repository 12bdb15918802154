using Cluster.Actors;
using Cluster.Actors.Shards;

namespace Cluster.Node.Hosting;

/// <summary>What a node can serve, judged from published state alone: a probe wakes no shard. Any thread.</summary>
internal sealed class ShardAvailability(NodeContext node, ShardDirectory directory)
{
    private const int NamedShardsMax = 8;

    /// <summary>Commands reach a leader of every shard, also where the local replica is still opening.</summary>
    public bool KnowsAllLeaders => Cells(from: 0).All(cell => LeaderOf(cell) is not null);

    /// <summary>A running replica knows its leader. For the other shards the reports of the nodes count.</summary>
    public Guid? LeaderOf(ShardCell cell) => cell.IsRunning ? cell.Leadership.Leader : ReportedLeader(cell);

    /// <summary>Why the node should get no clients; null if it should.</summary>
    public string? Problem()
    {
        string?[] problems =
        [
            Describe("the replica on this node has failed", ShardId.Meta,
                cell => cell.HasLocalReplica && cell.State == ShardState.Fenced),
            Describe("the disk is full or cannot be written", 0, cell => cell is { IsRunning: true, IsDiskFull: true }),
            Describe("writes wait for the archive", 0, cell => cell is { State: ShardState.Leading, WritesStopped: true }),
            // The last report bridges the moment of a hand-over in which a replica knows no leader.
            Describe("no leader is reachable", 0,
                cell => (LeaderOf(cell) ?? ReportedLeader(cell)) is not { } leader || IsUnlinked(leader)),
        ];
        return string.Join("; ", problems.OfType<string>()) is { Length: > 0 } text ? text : null;
    }

    /// <summary>Reports travel beside the peer links, and commands on them.</summary>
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
