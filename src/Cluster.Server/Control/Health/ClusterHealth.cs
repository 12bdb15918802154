using Cluster.Commands.Placement;
using Cluster.Replication;
using Cluster.Shards.Topology.Placement;

namespace Cluster.Server.Control.Health;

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

    /// <summary>Each `cluster.commit-policy` that a node acts on. It may need more of a data shard than a majority.</summary>
    public WritePolicy[] Policies { get; init; } = [WritePolicy.Quorum];

    /// <summary>Commands that add data get -OOM. No stop or restart changes that, so no probe and no permit depends on it.</summary>
    public bool IsAtMaxmemory { get; init; }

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

    public string Summary => RegionVerdict.Needed(this) is [] ? $"{Outlook} It survives the loss of any one region." : Outlook;

    private string Outlook => Spare switch
    {
        _ when Shards is [] => "This node has not joined a cluster yet.",
        < 0 => $"No leader with a majority is in reach for {Serving.Count(shard => shard.Leader is null)} of {Serving.Count()} shards.",
        _ when Loading is { } cause => $"No node takes commands: {cause}.",
        _ when Serving.Select(RefusalOf).Where(IsGiven).ToArray() is [var cause, ..] refusing =>
            $"Writes wait or fail in {refusing.Length} of {Serving.Count()} shards: {cause}.",
        _ when IsAtMaxmemory => "Commands that add data fail, because maxmemory is reached.",
        _ when Meta is { Leader: null } => "Every data shard serves, but the meta shard has no leader: nodes and users cannot change.",
        0 when Nodes.Length == 1 => "One node holds the only copy. It takes three to survive a failure.",
        0 when IsAlone => "One node is the only voter. It takes three to survive a failure.",
        0 => "Every shard serves, but one more failure can stop that.",
        1 => "Every shard serves, and can take the failure of one more node.",
        var spare => $"Every shard serves, and can take the failure of {spare} more nodes.",
    };

    private IEnumerable<NodeFacts> Voters => Nodes.Where(node => !node.IsReader);

    /// <summary>The cause, if no node that is reached takes commands.</summary>
    private string? Loading =>
        Nodes.Any(node => node is { IsReached: true, Loading: null }) ? null : Nodes.Select(node => node.Loading).FirstOrDefault(IsGiven);

    private bool IsAlone => Voters.Count() == 1;

    /// <summary>Voters, or that node's copies as a reader, are still to be created, to move, to return or to catch up.</summary>
    public bool IsSettling(Guid node) => Shards is [] || Shards.Any(shard =>
        !IsInPlace(shard) || LacksReader(shard, node) || shard.Voters.Any(voter => !voter.IsInService && !voter.IsFull));

    /// <summary>How many more of its voters may fail; -1 without a leader.</summary>
    public int SpareOf(ShardFacts shard) => shard.Leader is null ? -1 : Math.Max(0, MarginOf(shard));

    /// <summary>A write has the policy of the node that its client has reached. Nodes differ while a change is rolled out.</summary>
    public WritePolicy[] PoliciesOf(ShardFacts shard) => shard.IsMeta ? [WritePolicy.Quorum] : Policies;

    /// <summary>Why that data shard does not take the writes of all nodes; null if it does.</summary>
    public string? RefusalOf(ShardFacts shard) => shard.Leader is null ? "no leader is reachable" : shard.Error
        ?? PoliciesOf(shard).Select(policy => WriteRules.ShortageOf(policy, shard.VoterNodes, shard.Storing())).FirstOrDefault(IsGiven);

    /// <summary>Why no write could succeed under that policy, even with all replicas in service; null if one could.</summary>
    public string? WhyNeverMet(WritePolicy policy) =>
        Serving.Select(shard => WriteRules.ShortageOf(policy, shard.VoterNodes, shard.VoterNodes)).FirstOrDefault(IsGiven);

    public HealthState StateWith(bool hasAlarms) =>
        Shards is [] ? HealthState.Starting
        : Spare < 0 || Loading is not null ? HealthState.Unavailable
        : hasAlarms ? HealthState.Degraded
        : HealthState.Healthy;

    public NodeFacts? Find(Guid node) => Array.Find(Nodes, one => one.Id == node);

    /// <summary>Why that node must not stop now; null if it may.</summary>
    public string? WhyNotStop(Guid node) =>
        Shards is [] ? "starting"
        : Find(node)?.IsReader == true && !Shards.Any(shard => shard.Involves(node)) ? null
        : DamageOn(node) ?? WhyNotStop(node, Needed, PoliciesOf) ?? RebuildBesides(node);

    /// <summary>
    /// Why that node gets no permit to stop now; null if it does. It waits only for what waiting can bring. So a shard that can never
    /// spare it does not count, nor does a policy that always needs it. A node waits for nothing if it is cut off, or no voter of it runs.
    /// </summary>
    public string? WhyWaitToStop(Guid node)
    {
        ShardFacts[] helped = [.. Needed.Where(shard => shard.On(node) is { Runs: true } && AttainableWithout(shard, node) is not [])];
        if (helped is [] || IsCutOff) return null;
        string? cause = DamageOn(node) ?? WhyNotStop(node, helped, shard => AttainableWithout(shard, node));
        var absent = helped.SelectMany(shard => shard.Voters).Where(voter => !voter.IsInService && voter.Node.Id != node);
        string names = string.Join(", ", absent.Select(voter => voter.Node.Name).Distinct().Order(StringComparer.Ordinal));
        return cause is null ? RebuildBesides(node) : names.Length > 0 ? $"{cause}; not in service: {names}" : cause;
    }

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
                : (this with { Policies = [WritePolicy.Quorum] }).WhyNotStop(node));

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

    public string? DamageOn(Guid node) =>
        Describe("this node's files are damaged", Shards.Where(shard => shard.On(node)?.Condition == ReplicaCondition.Damaged));

    private static bool IsGiven(string? text) => text is not null;

    /// <summary>At worst, those of the outgoing voters are removed that would have helped.</summary>
    private static bool CommitsWithout(ShardFacts shard, Guid node, IEnumerable<WritePolicy> policies)
    {
        var storing = shard.Storing(other => other.Id != node);
        var outgoing = storing.FindAll(other => !other.Serves || !shard.Planned.Contains(other.Id));
        return WriteRules.Commit(policies, [.. shard.VoterNodes.Except(outgoing)], [.. storing.Except(outgoing)]);
    }

    private static string? WhyNotStop(Guid node, IEnumerable<ShardFacts> shards, Func<ShardFacts, IEnumerable<WritePolicy>> policies) =>
        Describe("no leader is reachable", shards.Where(shard => shard.Leader is null))
        ?? Describe("without this node too few replicas can store a write",
            shards.Where(shard => !CommitsWithout(shard, node, policies(shard))));

    private static bool LacksReader(ShardFacts shard, Guid node) =>
        shard.Life == ShardLife.Serving && shard.ReaderOn(node) is { IsInService: false };

    private static string? Describe(string problem, IEnumerable<ShardFacts> shards) =>
        ShardList.After(problem, shards.Select(shard => shard.Shard));

    private int MarginOf(ShardFacts shard) => WriteRules.MarginOf(PoliciesOf(shard), shard.VoterNodes, shard.Storing());

    /// <summary>Such a voter cannot take over a writer yet, so that node may be the only one that can serve.</summary>
    private string? RebuildBesides(Guid node) => Serving.SelectMany(shard => shard.Voters)
        .FirstOrDefault(voter => voter.Condition == ReplicaCondition.Rebuilding && voter.Node.Id != node) is { } other
        ? $"{other.Node.Name} still rebuilds its SQLite databases or buckets"
        : null;

    /// <summary>Those that the shard would meet without that node, once all its planned voters are in service. Empty if none.</summary>
    private WritePolicy[] AttainableWithout(ShardFacts shard, Guid node)
    {
        NodeFacts[] planned = [.. Nodes.Where(one => shard.Planned.Contains(one.Id))];
        var others = Array.FindAll(planned, one => one.Id != node);
        return [.. PoliciesOf(shard).Append(WritePolicy.Quorum).Where(policy => WriteRules.ShortageOf(policy, planned, others) is null)];
    }

    private IEnumerable<ShardFacts> BehindOn(Guid node) =>
        Serving.Where(shard => shard.On(node) is { Votes: true, Condition: ReplicaCondition.Behind });

    private bool IsInPlace(ShardFacts shard)
    {
        int possible = PlacementPlanner.ReplicasOf(shard.Shard, Replicas, Nodes.Count(node => node.Serves));
        return shard.Leader is not null && (shard.IsPinned || shard.Planned.Length >= possible)
            && shard.Voters.Length == shard.Planned.Length && shard.Voters.All(voter => shard.Planned.Contains(voter.Node.Id));
    }
}
