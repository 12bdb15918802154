using System.Collections.Immutable;
using System.Security.Cryptography;
using Cluster.Shards.Topology;

namespace Cluster.Shards.UnsafeRecovery;

/// <summary>The effect of an unsafe recovery on a shard.</summary>
internal enum ShardRecoveryKind
{
    /// <summary>The survivors are a majority of its voters, so nothing is lost.</summary>
    KeepsQuorum,

    /// <summary>One survivor's replica continues alone. Records that only the lost nodes had are gone.</summary>
    GoesOn,

    /// <summary>No survivor has a replica. The shard restarts empty.</summary>
    Lost,
}

/// <param name="Holder">For <see cref="ShardRecoveryKind.KeepsQuorum"/>, the first surviving voter.</param>
/// <param name="Replica">The holder's replica; null if the shard is lost.</param>
internal sealed record ShardOutcome(int Shard, ShardRecoveryKind Fate, Guid Holder, HeldShard? Replica)
{
    /// <summary>For a child of which no survivor has the whole copy: the parents that its holder has. Otherwise null.</summary>
    internal int[]? FilledFrom { get; init; }
}

/// <summary>
/// The plan of an unsafe recovery: the survivors, and the replica that each shard continues from. Pure and deterministic: every survivor
/// derives the same plan from the same reports and executes its own part.
/// Invariants:
/// I1 A shard whose survivors can elect a leader is never touched, unless it must take back its part in a move.
/// I2 The replica with the highest (last term, last LSN) continues. It has every committed record that any survivor has.
///    A partial copy of a move is worth nothing, so such a child continues where its parents are, or theirs.
/// I3 Every node of the topology is either a survivor or explicitly given up.
/// </summary>
internal sealed record RecoveryPlan(TopologyContent Content, ImmutableArray<ShardOutcome> Shards)
{
    /// <summary>Skips the epochs that the given-up side may still use, so that no epoch appears twice.</summary>
    private const long EpochStep = 1_000_000;

    /// <param name="reports">The reports of all survivors.</param>
    /// <param name="givenUp">Node names or ids.</param>
    /// <exception cref="RecoveryRefusedException">The message says what to do instead.</exception>
    public static RecoveryPlan Make(IReadOnlyList<SurvivorReport> reports, IReadOnlyList<string> givenUp)
    {
        var topology = NewestOf(reports);
        CheckNodes(topology, reports, [.. givenUp.Select(name => NodeOf(topology, name))]);
        var survivors = reports.Select(report => report.Node).Order().ToImmutableArray();
        var decided = topology.RunningShards.ToDictionary(shard => shard, shard => Decide(shard, reports, survivors));
        if (decided.Values.All(shard => shard.Outcome.Fate == ShardRecoveryKind.KeepsQuorum))
            throw new RecoveryRefusedException("the survivors have a majority of every shard's replicas: nothing has to be given up. "
                + "Start these nodes; the lost replicas are re-created automatically");

        var recovery = SurvivorReport.RecoveryOf(reports);
        topology = topology with { Layout = MoveRecovery.Decide(topology.Layout, shard => PhasesOf(shard, reports)) };
        foreach (int shard in topology.Map.Serving)
        {
            bool isStuck = MoveRecovery.IsStuck(topology, shard, PhasesOf(shard, reports));
            if (isStuck && decided[shard].Outcome.Fate == ShardRecoveryKind.KeepsQuorum) decided[shard] = Alone(shard, reports, topology);
        }

        // For each shard, the nodes that have its keys or can fill it. Parents have lower numbers, and may be gone (M36).
        var sources = new List<Guid[]>();
        for (int shard = 0; shard < topology.ShardCount; shard++)
        {
            var (parents, replicas) = (topology.Map.ParentsOf(shard), NewestFirst(shard, reports));
            var (outcome, placement) = decided.GetValueOrDefault(shard, Decide(shard, reports, survivors));
            if (placement.Length > 1 || !MoveRecovery.IsEmptied(topology, shard, outcome.Replica?.Phase ?? default))
            {
                var whole = replicas.Where(static (one, rank) => rank == 0 || one.Held.Phase == MovePhase.Sealed);
                sources.Add([.. whole.Select(static one => one.Node)]);
                continue;
            }

            if (!topology.Map.Runs(shard))
            {
                sources.Add([.. survivors.Where(HasAll)]);
                continue;
            }

            var holder = survivors.MaxBy(node => (ParentsAt(node).Length, ParentsAt(node).Count(parent =>
                decided.GetValueOrDefault(parent).Outcome?.Holder == node), node == outcome.Holder));
            decided[shard] = (outcome with { Holder = holder, FilledFrom = ParentsAt(holder) }, [holder]);
            sources.Add(HasAll(holder) ? [holder] : []);

            // Earlier builds keep the other holder, or know no shard that is gone. Survivors with different plans must reject each other.
            if (holder != outcome.Holder) recovery = new Guid(SHA256.HashData(recovery.ToByteArray()).AsSpan(0, 16));
            if (!ParentsAt(holder).All(topology.Map.Runs))
                recovery = new Guid(SHA256.HashData([.. recovery.ToByteArray(), 1]).AsSpan(0, 16));

            int[] ParentsAt(Guid node) => [.. parents.Where(parent => sources[parent].Contains(node))];

            bool HasAll(Guid node) => ParentsAt(node).Length == parents.Length;
        }

        var lineage = topology.Lineage.Recovered(recovery);
        var metaVoters = decided[ShardId.Meta].Placement;
        ImmutableArray<ImmutableArray<Guid>> remaining =
            [.. Enumerable.Range(0, topology.ShardCount).Select(shard => decided.TryGetValue(shard, out var one) ? one.Placement : [])];
        var content = topology with
        {
            Epoch = topology.Epoch + EpochStep,
            Nodes = topology.Nodes.RemoveAll(node => !survivors.Contains(node.Id)),
            MetaVoters = metaVoters,
            Placements = remaining,
            // Without a voter among them, the surviving readers become the voters.
            Readers = survivors.All(topology.IsReader) ? null : topology.Readers?.RemoveAll(reader => !survivors.Contains(reader.Node)),
            RecoveryGeneration = lineage.Generation,
            Recovery = lineage.Recovery,
            // The survivors become the shards' initial voters, unless a log has a configuration record.
            Life = topology.Life is null
                ? null
                : new MembershipHistory(metaVoters, remaining, [],
                    [.. topology.Life.Left, .. topology.Nodes.Where(node => !survivors.Contains(node.Id)).Select(node => node.Id)], []),
        };
        return new RecoveryPlan(content, [.. topology.RunningShards.Select(shard => decided[shard].Outcome)]);
    }

    private static (ShardOutcome Outcome, ImmutableArray<Guid> Placement) Decide(
        int shard, IReadOnlyList<SurvivorReport> reports, ImmutableArray<Guid> survivors)
    {
        var newestFirst = NewestFirst(shard, reports);
        if (newestFirst.Count == 0)
        {
            var next = survivors[(shard - ShardId.Meta) % survivors.Length];
            return (new ShardOutcome(shard, ShardRecoveryKind.Lost, next, null), [next]);
        }

        // I1: the best candidate gets the votes of those of its voters whose logs are not newer than its own.
        if (newestFirst.FindIndex(MayStand) is >= 0 and var at)
        {
            var candidate = newestFirst[at].Held;
            var voting = newestFirst.Skip(at).Where(replica => replica.Held.Counts).Select(replica => replica.Node).ToHashSet();
            var left = candidate.Voters.RemoveAll(voter => !voting.Contains(voter));
            if (left.Length * 2 > candidate.Voters.Length)
                return (new ShardOutcome(shard, ShardRecoveryKind.KeepsQuorum, left[0], candidate), left);
        }

        var (holder, best) = newestFirst[0];
        return (new ShardOutcome(shard, ShardRecoveryKind.GoesOn, holder, best), [holder]);
    }

    /// <summary>Only a sole voter can get a mark while no node runs. By I2 it loses nothing, unless the others can outvote it.</summary>
    private static (ShardOutcome Outcome, ImmutableArray<Guid> Placement) Alone(
        int shard, IReadOnlyList<SurvivorReport> reports, TopologyContent topology)
    {
        var replicas = NewestFirst(shard, reports);
        var (holder, best) = replicas[0];
        var others = replicas.Skip(1).Select(replica => replica.Node).ToList();
        if (replicas.Skip(1).Any(replica => replica.Held.Voters.Count(others.Contains) * 2 > replica.Held.Voters.Length))
            throw new RecoveryRefusedException($"shard {shard} has stopped serving for a move that cannot be finished, and only one of its "
                + "replicas can take that back: also give up one of "
                + string.Join(", ", others.Select(node => topology.Find(node)!.Name)));
        return (new ShardOutcome(shard, ShardRecoveryKind.KeepsQuorum, holder, best), [holder]);
    }

    /// <summary>I2: a learner or a replica in doubt holds a prefix of a leader's log like any other.</summary>
    private static List<(Guid Node, HeldShard Held)> NewestFirst(int shard, IReadOnlyList<SurvivorReport> reports) =>
    [
        .. reports.Where(report => report.Find(shard) is not null)
            .Select(report => (report.Node, Held: report.Find(shard)!))
            .OrderByDescending(replica => (replica.Held.LastTerm, replica.Held.LastLsn, replica.Held.Counts, MayStand(replica)))
            .ThenBy(replica => replica.Node),
    ];

    private static List<MovePhase> PhasesOf(int shard, IReadOnlyList<SurvivorReport> reports) =>
        NewestFirst(shard, reports).ConvertAll(replica => replica.Held.Phase);

    private static bool MayStand((Guid Node, HeldShard Held) replica) => replica.Held.Counts && replica.Held.Voters.Contains(replica.Node);

    private static TopologyContent NewestOf(IReadOnlyList<SurvivorReport> reports)
    {
        // Only some survivors may have started with this build.
        var newest = FullStop.Required(reports[0].Topology);
        foreach (var report in reports)
        {
            if (report.Topology.Lineage != newest.Lineage)
                throw new RecoveryRefusedException($"the reports are from different clusters or recovery generations ({newest.Lineage}; "
                    + $"{report.Topology.Lineage}): use those of the newest generation, and give up the other nodes");
            var topology = FullStop.Required(report.Topology);
            if (topology.IsNewerThan(newest)) newest = topology;
        }

        return newest;
    }

    private static NodeEntry NodeOf(TopologyContent topology, string name)
    {
        foreach (var node in topology.Nodes)
            if (node.Name == name || (Guid.TryParse(name, out var id) && id == node.Id)) return node;
        // An operator who missed the output and repeats the command must learn that it succeeded.
        string done = topology.RecoveryGeneration == 0 ? "" : ". An unsafe recovery has already completed here (generation "
            + $"{topology.RecoveryGeneration}): if it gave up {name}, just start the node";
        throw new RecoveryRefusedException(
            $"there is no node {name}; the cluster's nodes are {string.Join(", ", topology.Nodes.Select(node => node.Name))}{done}");
    }

    /// <summary>I3.</summary>
    private static void CheckNodes(TopologyContent topology, IReadOnlyList<SurvivorReport> reports, IReadOnlyList<NodeEntry> givenUp)
    {
        for (int i = 0; i < reports.Count; i++)
        {
            if (topology.Find(reports[i].Node) is null)
                throw new RecoveryRefusedException(
                    $"node {reports[i].Node} is no longer a member of the cluster, so its data cannot be used; omit its report");
            for (int j = 0; j < i; j++)
                if (reports[i].Node == reports[j].Node)
                    throw new RecoveryRefusedException($"there are two different reports of {topology.Find(reports[i].Node)!.Name}, "
                        + "because the node ran in between; create its report again, and use the same files on every survivor");
        }

        foreach (var node in topology.Nodes)
        {
            bool survives = reports.Any(report => report.Node == node.Id);
            bool lost = givenUp.Contains(node);
            if (survives && lost) throw new RecoveryRefusedException($"{node.Name} cannot be given up: it is one of the survivors");
            if (!survives && !lost)
                throw new RecoveryRefusedException($"{node.Name} is neither a survivor nor given up: "
                    + $"give it up (--give-up {node.Name}), or, if its data still exists, stop it and add its report (`cluster "
                    + "unsafe-recover --data DIR --report FILE` there, --with FILE on every survivor)");
        }
    }
}
