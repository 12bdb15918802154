using Cluster.Actors.Shards.Core;
using Cluster.Actors.Topology.Placement;
using Cluster.Commands.Placement;

namespace Cluster.Server.Api.Health;

internal enum HealthState
{
    Starting,
    Healthy,
    Degraded,
    Unavailable,
}

/// <summary>
/// The one verdict on a cluster, behind status, console, probes, metrics and drains (docs/design/membership.md#health). Pure.
/// Invariant (M15): if a node may stop, every shard has a majority without it whose members store records and reach each other. That
/// also holds after any of the removals that are under way.
/// </summary>
/// <param name="Replicas">The configured number.</param>
/// <param name="Shards">The meta shard and all data shards that run.</param>
/// <param name="HasShrunk">A voter has been removed for good.</param>
internal sealed record ClusterHealth(int Replicas, NodeFacts[] Nodes, ShardFacts[] Shards, bool HasShrunk = false)
{
    public static readonly ClusterHealth Starting = new(1, [], []);

    /// <summary>`cluster.commit-policy`. It may need more of a data shard than a majority.</summary>
    public WritePolicy Policy { get; init; } = WritePolicy.Quorum;

    public ShardFacts? Meta => Array.Find(Shards, shard => shard.IsMeta);

    /// <summary>The data shards that have the keys.</summary>
    public IEnumerable<ShardFacts> Serving => Shards.Where(shard => shard is { IsMeta: false, Life: ShardLife.Serving });

    /// <summary>A move waits for each of its children. Before a child's first election, no leader is no fault.</summary>
    public IEnumerable<ShardFacts> Needed =>
        Shards.Where(shard => shard is { Life: ShardLife.Serving } or { Life: ShardLife.Planned, Term: > 0 });

    /// <summary>Those with fewer voters than configured. A node that has always been alone is meant to be.</summary>
    public IEnumerable<ShardFacts> ShortOfCopies => Needed.Where(shard =>
        (!IsAlone || HasShrunk) && shard.Voters.Length < PlacementPlanner.ReplicasOf(shard.Shard, Replicas, nodes: Replicas));

    /// <summary>How many more nodes may fail, whichever they are. -1 while a data shard has no leader.</summary>
    public int Spare => Shards is [] || Serving.Any(shard => shard.Leader is null) ? -1 : Math.Max(0, Needed.Min(SpareOf));

    public string Summary => Spare switch
    {
        _ when Shards is [] => "This node has not joined a cluster yet.",
        < 0 => $"No leader with a majority is in reach for {Serving.Count(shard => shard.Leader is null)} of {Serving.Count()} shards.",
        _ when Serving.Count(shard => MarginOf(shard) < 0) is > 0 and var weak =>
            $"Writes may wait or fail in {weak} of {Serving.Count()} shards, because too few replicas are in service.",
        _ when Meta is { Leader: null } => "Every data shard serves, but the meta shard has no leader: nodes and users cannot change.",
        0 when Nodes.Length == 1 => "One node holds the only copy. It takes three to survive a failure.",
        0 when IsAlone => "One node is the only voter. It takes three to survive a failure.",
        0 => "Every shard serves, but one more failure can stop that.",
        1 => "Every shard serves, and can take the failure of one more node.",
        var spare => $"Every shard serves, and can take the failure of {spare} more nodes.",
    };

    private IEnumerable<NodeFacts> Voters => Nodes.Where(node => !node.IsReader);

    private bool IsAlone => Voters.Count() == 1;

    /// <summary>Voters, or that node's copies as a reader, are still to be created, to move, to return or to catch up.</summary>
    public bool IsSettling(Guid node) => Shards is [] || Shards.Any(shard =>
        !IsInPlace(shard) || LacksReader(shard, node) || shard.Voters.Any(voter => !voter.IsInService && !voter.IsFull));

    /// <summary>How many more of its voters may fail; -1 without a leader.</summary>
    public int SpareOf(ShardFacts shard) => shard.Leader is null ? -1 : Math.Max(0, MarginOf(shard));

    /// <summary>How many of those that store may fail before writes stop. Negative if they are too few already.</summary>
    public int MarginOf(List<NodeFacts> storing, int voters, bool isMeta)
    {
        var regions = storing.Where(node => node.Region.Length > 0).CountBy(node => node.Region).Select(region => region.Value);
        return Math.Min(storing.Count - (voters / 2 + 1), (isMeta ? CommitPolicy.Quorum : Policy.Kind) switch
        {
            CommitPolicy.All => storing.Count - voters,
            CommitPolicy.AckN => storing.Count - 1 - Policy.Count,
            CommitPolicy.Regions => regions.OrderDescending().Skip(Policy.Count - 1).Sum() - 1,
            _ => int.MaxValue,
        });
    }

    public HealthState StateWith(bool hasAlarms) =>
        Shards is [] ? HealthState.Starting : Spare < 0 ? HealthState.Unavailable : hasAlarms ? HealthState.Degraded : HealthState.Healthy;

    public NodeFacts? Find(Guid node) => Array.Find(Nodes, one => one.Id == node);

    /// <summary>Why that node must not stop now; null if it may.</summary>
    public string? WhyNotStop(Guid node) =>
        Shards is [] ? "starting"
        : Find(node)?.IsReader == true && !Shards.Any(shard => shard.Involves(node)) ? null
        : DamageOn(node) ?? Describe("no leader is reachable", Needed.Where(shard => shard.Leader is null))
            ?? Describe("without this node too few replicas can store a write", Needed.Where(shard => !CommitsWithout(shard, node)))
            ?? RebuildBesides(node);

    /// <summary>
    /// Null if all replicas that the nodes allow are in service, and that node may stop. A single node, and a cluster that has the one or
    /// two copies for which it is configured, can never spare a node. They need only the first. Nor does the commit policy
    /// count: under `all`, a rolling restart would wait for ever.
    /// </summary>
    public string? WhyNotReplicated(Guid node) =>
        Shards is [] ? "starting"
        : DamageOn(node)
            ?? Describe("not all replicas are in service",
                Shards.Where(shard => !IsInPlace(shard) || !shard.Voters.All(one => one.IsInService) || LacksReader(shard, node)))
            ?? RebuildBesides(node)
        ?? ((IsAlone || Replicas < 3) && !ShortOfCopies.Any() ? null
                : (this with { Policy = WritePolicy.Quorum }).WhyNotStop(node));

    /// <summary>The shards in which that node's replica is yet to come into service.</summary>
    public IEnumerable<ShardFacts> AwaitedOn(Guid node) => Shards.Where(shard => LacksReader(shard, node)
        || (shard.Life == ShardLife.Serving && shard.Planned.Contains(node)
            && shard.On(node) is not ({ Votes: true } and ({ IsInService: true } or { IsFull: true }))));

    public bool IsCutOff =>
        Shards is not [] && 2 * Voters.Count(one => one.IsReached) <= Voters.Count() && Serving.All(shard => shard.Leader is null);

    /// <summary>Why clients should pass that node over; null if not. Only what sets it apart from most other nodes counts.</summary>
    /// <param name="hasCaughtUp">Nothing was awaited on it at some time since its start.</param>
    public string? WhyNotServing(Guid node, bool hasCaughtUp)
    {
        if (Shards is []) return "starting";
        if (IsCutOff) return "this node reaches no leader and no majority of the nodes";

        // Under overload every node has a replica that lags. Without a leader there is nothing to catch up with.
        bool areMostCurrent = 2 * Voters.Count(one => one.IsReached && !BehindOn(one.Id).Any()) > Voters.Count();
        var lagging = !hasCaughtUp || Find(node)?.IsReader == true ? AwaitedOn(node) : areMostCurrent ? BehindOn(node) : [];
        return Describe("the replica on this node is catching up", lagging.Where(shard => shard.Leader is not null));
    }

    /// <summary>Voters in service that all reach each other. Of two with a cut link, only one counts.</summary>
    private static List<NodeFacts> Storing(ShardFacts shard, Guid? without = null)
    {
        List<NodeFacts> linked = [];
        foreach (var voter in shard.Voters.OrderBy(voter => voter.Node.Unheard.Length))
            if (voter.IsInService && voter.Node.Id != without && linked.TrueForAll(voter.Node.IsLinkedWith)) linked.Add(voter.Node);
        return linked;
    }

    /// <summary>At worst, those of the outgoing voters are removed that would have helped.</summary>
    private bool CommitsWithout(ShardFacts shard, Guid node)
    {
        var storing = Storing(shard, without: node);
        int outgoing = storing.RemoveAll(other => !other.Serves || !shard.Planned.Contains(other.Id));
        return MarginOf(storing, shard.Voters.Length - outgoing, shard.IsMeta) >= 0;
    }

    private static bool LacksReader(ShardFacts shard, Guid node) =>
        shard.Life == ShardLife.Serving && shard.ReaderOn(node) is { IsInService: false };

    private static string? Describe(string problem, IEnumerable<ShardFacts> shards) =>
        ShardList.After(problem, shards.Select(shard => shard.Shard));

    private int MarginOf(ShardFacts shard) => MarginOf(Storing(shard), shard.Voters.Length, shard.IsMeta);

    /// <summary>Such a voter cannot take over a writer yet, so that node may be the only one that can serve.</summary>
    private string? RebuildBesides(Guid node) => Serving.SelectMany(shard => shard.Voters)
        .FirstOrDefault(voter => voter.Condition == ReplicaCondition.Rebuilding && voter.Node.Id != node) is { } other
        ? $"{other.Node.Name} still rebuilds its SQLite databases or buckets"
        : null;

    private string? DamageOn(Guid node) =>
        Describe("this node's files are damaged", Shards.Where(shard => shard.On(node)?.Condition == ReplicaCondition.Damaged));

    private IEnumerable<ShardFacts> BehindOn(Guid node) =>
        Serving.Where(shard => shard.On(node) is { Votes: true, Condition: ReplicaCondition.Behind });

    private bool IsInPlace(ShardFacts shard)
    {
        int possible = PlacementPlanner.ReplicasOf(shard.Shard, Replicas, Nodes.Count(node => node.Serves));
        return shard.Leader is not null && (shard.IsPinned || shard.Planned.Length >= possible)
            && shard.Voters.Length == shard.Planned.Length && shard.Voters.All(voter => shard.Planned.Contains(voter.Node.Id));
    }
}
