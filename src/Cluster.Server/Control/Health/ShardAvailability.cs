using Cluster.Actors;
using Cluster.Shards.Contracts;
using Cluster.Shards.Status;

namespace Cluster.Server.Control.Health;

/// <summary>Whether this node can pass commands to each shard. It reads published state, so it wakes none. Thread-safe.</summary>
internal sealed class ShardAvailability(NodeContext node, ShardDirectory directory)
{
    /// <summary>Whether every shard's leader is known, even if the local replica is still opening.</summary>
    public bool KnowsAllLeaders => Serving.All(cell => LeaderOf(cell) is not null);

    /// <summary>A node that has just joined may learn of a leader before it has a link with it.</summary>
    public bool LacksLinkToLeader => Serving.Any(cell => LeaderOf(cell) is { } leader && IsUnlinked(leader));

    /// <summary>No shard has a leader in reach, and no election among the linked nodes is going to change that.</summary>
    public bool IsCutOff => Serving.All(LacksLeader) && node.Topology?.Content is { } content
        && !Serving.Any(cell => content.Placements.ElementAtOrDefault(cell.Shard) is { IsDefault: false } voters && HasMajority(voters));

    public IEnumerable<Guid> CutLinks => node.CutLinks;

    public bool HearsAll => node.Topology is { } topology && !topology.Levels.Contains(null);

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
            Describe("no leader is reachable", Serving, LacksLeader),
        ];
        return string.Join("; ", problems.OfType<string>()) is { Length: > 0 } text ? text : null;
    }

    /// <summary>Why a READONLY read may fail here; null if each shard has a leader in reach, or a whole copy on this node.</summary>
    /// <param name="takesAnyAge">No limit on staleness is configured.</param>
    public string? ReadProblem(bool takesAnyAge) => Describe("no leader is reachable, and no local copy may be read", Serving, cell =>
        LacksLeader(cell) && !(takesAnyAge && cell is { IsRunning: true, IsStale: false, CommitLsn: > 0 }) && !IsLeftOut(cell));

    /// <summary>This node is a reader of other databases.</summary>
    private bool IsLeftOut(ShardCell cell) =>
        node.Topology?.Content is { } content && content.ReaderOf(node.Contact.Self.Id)?.Follows(content.Map, cell.Shard) == false;

    /// <summary>The last report covers the moment during a leadership transfer when a replica knows no leader.</summary>
    private bool LacksLeader(ShardCell cell) => (LeaderOf(cell) ?? ReportedLeader(cell)) is not { } leader || IsUnlinked(leader);

    /// <summary>Commands need a peer link, but reports arrive without one.</summary>
    private bool IsUnlinked(Guid leader) => node.Links.All.Any(link => link.Node == leader && !link.Connected);

    private bool HasMajority(IReadOnlyList<Guid> voters) =>
        2 * voters.Count(voter => voter == node.Contact.Self.Id || node.Links.IsLinked(voter)) > voters.Count;

    private Guid? ReportedLeader(ShardCell cell) =>
        node.Members[cell.Shard].Leader is { } leader && node.Topology?.Hears(leader) == true ? leader : null;

    private static string? Describe(string problem, IEnumerable<ShardCell> cells, Func<ShardCell, bool> hasIt) =>
        ShardList.After(problem, cells.Where(hasIt).Select(cell => cell.Shard));
}
