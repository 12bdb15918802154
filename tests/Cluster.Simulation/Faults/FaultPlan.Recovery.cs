using Cluster.Shards.UnsafeRecovery;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.State;

namespace Cluster.Simulation.Faults;

// An unsafe recovery by mistake: one node continues without the other replicas, and those return later.
internal sealed partial class FaultPlan
{
    private void PlanRecovery(long duration)
    {
        duration -= world.Options.ApartMicros ?? 0;
        Later(random.Between(duration / 4, duration / 2), Recover);
    }

    private void Recover()
    {
        // A sole voter still has its quorum, and the product rejects a recovery that is not needed.
        if (world.Shards.Any(static shard => shard.Records.FewestVoters == 1))
            return;
        var reader = world.Options.Seed % 2 == 0 ? Array.Find(Nodes, ReadsEveryShard) : null;
        if ((reader ?? Array.Find(Nodes, VotesInEveryShard)) is not { } survivor)
        {
            Later(500_000, Recover);
            return;
        }

        world.Coverage.Recoveries++;
        world.Trace(survivor, $"continues alone");
        foreach (var node in Nodes)
            node.Crash();
        var excluded = Array.FindAll(Nodes, node =>
            node != survivor && world.Shards.Any(shard => !node.IsVacant(shard, node.SavedState(shard))));
        StartLineage(survivor, [.. Nodes.Except(excluded)]);
        PlanReturn(excluded);
        foreach (var node in Nodes)
            world.Loop.After(random.Between(20_000, 500_000), node.Start);
    }

    private bool VotesInEveryShard(SimulatedNode node) =>
        world.Shards.All(shard => shard.CommittedConfiguration.Voters.Any(voter => voter.Node == node.Id && IsIntact(shard, voter)));

    private bool ReadsEveryShard(SimulatedNode node) => world.Shards.All(shard => shard.CommittedConfiguration is var members
        && members.IsReader(node.Id) && members.TryFind(node.Id, out var member) && IsIntact(shard, member));

    private void StartLineage(SimulatedNode survivor, SimulatedNode[] members)
    {
        var held = Array.ConvertAll(world.Shards, shard => MakeSoleVoter(survivor, shard));
        var shards = Array.ConvertAll(world.Shards, old =>
        {
            var last = old.Records.Find(new Term(held[old.Index].LastTerm), new Lsn(held[old.Index].LastLsn))!;
            var shard = new ShardGroup(world, old.Index, old.FirstConfiguration, old.Records);
            shard.Checker.Inherit(old.Checker, last);
            shard.Slots.Inherit(old.Slots, last.Lsn);
            return shard;
        });

        TopologyContent? topology = null;
        if (survivor.Topology is { } known)
        {
            var others = Nodes.Where(node => node != survivor).Select(static node => SimulatedWorld.NameOf(node.Id));
            topology = RecoveryPlan.Make([new SurvivorReport(survivor.Id, known, [.. held])], [.. others]).Content;
            topology = topology with { Nodes = [.. known.Nodes.Where(entry => members.Contains(world.NodeOf(entry.Id)))] };
        }

        var lineage = topology?.Lineage ?? survivor.Lineage.Recovered(survivor.Id);
        var placement = world.Placement?.Recovered(shards, topology!);
        foreach (var node in members)
            (node.Lineage, node.Shards, node.Placement, node.Topology) = (lineage, shards, placement, topology);
        world.ContinueWith(shards, placement);
    }

    private static HeldShard MakeSoleVoter(SimulatedNode survivor, ShardGroup shard)
    {
        var environment = survivor.Disk.Offline();
        var state = NodeStateFile.Open(SimulatedDisk.Folder, environment, survivor.Id);
        var firstVoters = MetaPlacement.NodesOf(shard.FirstConfiguration.Voters);
        using var replica = OfflineReplica.Open(state, shard.Id, SimulatedDisk.FolderOf(shard), environment)!;
        var held = replica.Report(firstVoters);
        replica.BecomeSoleVoter(firstVoters, now: 0);
        return held;
    }

    /// <summary>The excluded nodes stay down for a while, or keep running as a cluster of their own.</summary>
    private void PlanReturn(SimulatedNode[] excluded)
    {
        if (world.Options.ApartMicros is null && random.Chance(0.5))
        {
            foreach (var node in excluded)
            {
                node.StayAway();
                world.Loop.After(random.Between(1_000_000, 10_000_000), node.Return);
            }

            return;
        }

        foreach (var node in excluded)
            world.Network.SetApart(node.Index);
        world.Loop.After(world.Options.ApartMicros ?? random.Between(2_000_000, 12_000_000), () =>
        {
            world.Trace($"the two sides of the recovery meet");
            world.Coverage.ExcludedNodesReturned += excluded.Length;
            world.Network.Meet();
        });
    }
}
