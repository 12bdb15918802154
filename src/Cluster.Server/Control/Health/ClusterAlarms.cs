using Cluster.Commands.Placement;
using Cluster.Server.Resources;
using Cluster.Shards.Topology;

namespace Cluster.Server.Control.Health;

/// <summary>The alarms that follow from the verdict. The state chooses each remedy. Pure.</summary>
internal static class ClusterAlarms
{
    public static IEnumerable<Alarm> Of(ClusterHealth health, TopologyView topology) =>
    [
        .. health.Nodes.Where(node => !node.Runs).Select(node =>
            Alarm.Of(AlarmKind.NodeDown, $"{node.Name}: no answer at {topology.Find(node.Id)?.Remote}", ForDown(health, node))
                with { Node = node.Name }),
        .. OfShards(AlarmKind.NoLeader, "no leader", health.Needed.Where(shard => shard.Leader is null),
            shards => ForLeaderless(health, shards)),
        .. OfShards(AlarmKind.ReplicaOut, "not every replica is in service",
            health.Shards.Where(shard => shard is { Life: ShardLife.Serving, Leader: not null }
                && !shard.Replicas.Concat(shard.Readers).All(replica => replica.IsInService)),
            ForReplicas),
        .. OfShards(AlarmKind.FewCopies, $"fewer than the {health.Replicas} configured copies", health.ShortOfCopies,
            shards => ForCopies(health, shards)),
        .. health.Serving.Where(shard => shard.Leader is not null).GroupBy(health.RefusalOf).Where(same => same.Key is not null)
            .SelectMany(same => OfShards(AlarmKind.WritesRefused, $"writes wait or fail: {same.Key}", same, _ => ForRefusal(health))),
        .. OfMaxmemory(health),
    ];

    private static Alarm[] OfMaxmemory(ClusterHealth health) => !health.IsAtMaxmemory ? [] :
    [
        Alarm.Of(AlarmKind.Maxmemory, "maxmemory is reached, and nothing can be evicted: commands that add data get -OOM",
            "Delete keys, or raise the limit. `cluster config set maxmemory 0` removes it. "
            + "If the data is only a cache, choose a maxmemory-policy that evicts."),
    ];

    private static string ForRefusal(ClusterHealth health) => health.Policies.Any(policy => health.WhyNeverMet(policy) is not null)
        ? "Add voters or give them a `cluster.region`, or run `cluster config set commit-policy quorum --restart`. "
            + "If the cluster stores no settings, change each node's file instead."
        : "Follow the other alarms. If there is none, read the log of the shard's leader.";

    private static Alarm[] OfShards(AlarmKind kind, string problem, IEnumerable<ShardFacts> shards, Func<ShardFacts[], string> remedy) =>
        shards.ToArray() is [_, ..] all ? Alarm.OfShards(kind, problem, all.Select(shard => shard.Shard), remedy(all)) : [];

    /// <summary>A drain also empties a dead node. Unlike `replace`, it waits for that, and lets the meta shard shrink.</summary>
    private static string ForDown(ClusterHealth health, NodeFacts node)
    {
        string name = ShellWord.Of(node.Name), removal = $"run `cluster drain {name}`, then `cluster forget {name}`.";
        string start = node.IsSuperseded
            ? "A new node has its address. As it is gone for good, "
            : $"Start {node.Name}, or check the network to it. If only its disk is lost, start it with an empty folder and the same name. "
                + "A command line with --listen then needs --join too. If it is gone for good, ";
        return start + (
            health.Needed.Any(HasLostMajority) ? "first see to the shards without a leader."
            : node.IsReader ? removal
            : !health.Shards.Any(shard => shard.Involves(node.Id)) ? $"run `cluster forget {name}`."
            : DrainCost.Of(health, node).LowersCopies ? $"add a node, and {removal}"
            : removal);
    }

    private static bool HasLostMajority(ShardFacts shard) => shard.Voters.Count(voter => voter.Node.Runs) < shard.Majority;

    private static string ForLeaderless(ClusterHealth health, ShardFacts[] shards)
    {
        if (!shards.Any(HasLostMajority)) return $"An election takes a second or two. {ForReplicas(shards)}".TrimEnd();
        if (Array.Find(health.Nodes, node => node is { Runs: true, NewAddress: not null }) is { } moved)
            return $"{moved.Name} has a new address, and nodes that have all moved cannot find each other. Start the missing nodes with "
                + $"`-D 'akka.cluster.seed-nodes=[\"{moved.NewAddress}\"]'`. If their folders are lost, see docs/operations/repair.md.";
        string[] down = [.. health.Nodes.Where(node => !node.Runs).Select(node => node.Name)];
        var missing = health.Nodes.Where(node => node is { Runs: false, IsSuperseded: false } && shards.Any(one => one.Involves(node.Id)));
        return $"Start {string.Join(", ", missing.Select(node => node.Name).DefaultIfEmpty("the nodes with their old folders"))}: "
            + "a shard needs a majority of its replicas, and empty nodes cannot stand in. "
            + "If their folders are lost for good, stop all other nodes and run "
            + $"`cluster unsafe-recover --data DIR --give-up {string.Join(',', down.Select(ShellWord.Of))}` on the survivors "
            + "(docs/operations/repair.md). It shows what would be lost, and `--accept-loss` carries it out.";
    }

    private static string ForReplicas(ShardFacts[] shards) => string.Join(' ', shards
        .SelectMany(shard => shard.Replicas.Concat(shard.Readers)).Where(replica => !replica.IsInService)
        .OrderBy(replica => replica.Node.Name, StringComparer.Ordinal)
        .Select(replica => (replica.Condition, replica.Node.Name) switch
        {
            (ReplicaCondition.Unreached, var name) when replica.Node.IsBehindCut => $"Repair the link to {name}.",
            (ReplicaCondition.Unreached, var name) when replica.Node.IsSuperseded => $"Wait until the replicas of {name} are re-created.",
            (ReplicaCondition.Unreached or ReplicaCondition.Stopping, var name) => $"Start {name} again, or follow its own alarm.",
            (ReplicaCondition.DiskFull, var name) => $"Free some space on the disk of {name}, or make it writable.",
            (ReplicaCondition.MemoryFull, var name) => $"Restart {name} with more memory.",
            (ReplicaCondition.Fenced, var name) => $"Follow the alarm of {name}, whose replica has stopped.",
            var (_, name) => $"Wait for {name} to catch up; if that lasts, check its log, disk and network.",
        }).Distinct());

    private static string ForCopies(ClusterHealth health, ShardFacts[] shards)
    {
        if (health.Meta is { Leader: null }) return "First see to the meta shard: no copy is added while it has no leader.";
        int serving = health.Nodes.Count(node => node.Serves), missing = health.Replicas - serving;
        if (missing <= 0)
            return shards.Any(shard => shard.IsPinned)
                ? "They were placed by hand. Run `cluster rebalance`."
                : "Wait for the new replicas, and keep all nodes running. `cluster placement` shows the progress.";
        var resumed = health.Nodes.Where(node => node is { Duty: NodeDuty.Draining, Runs: true, IsReader: false }).Take(missing)
            .Select(node => $"`cluster drain {ShellWord.Of(node.Name)} --cancel`").ToList();
        return (missing == 1 ? "Add a node" : $"Add {missing} nodes")
            + (resumed.Count == missing ? $", or run {string.Join(" and ", resumed)}" : "")
            + $". To accept fewer copies, send `CLUSTER REPLICAS {shards.Min(shard => shard.IsMeta ? serving : shard.Voters.Length)}`.";
    }
}
