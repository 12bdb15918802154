using Cluster.Simulation.Nodes;

namespace Cluster.Simulation.Faults;

// Faults of processes, machines and disks.
internal sealed partial class FaultPlan
{
    private static readonly string[] SharedSteps =
    [
        "shared.created", "shared.reused", "shared.begun", "shared.written", "shared.synced", "shared.finished", "shared.ticket-saved",
        "shared.paying", "shared.paid", "shared.replayed", "shared.naming", "shared.unnamed",
    ];

    public void Crash(SimulatedNode node)
    {
        world.Coverage.Crashes++;
        node.Crash();
        world.Loop.After(random.Between(20_000, 3_000_000), node.Start);
    }

    /// <summary>Truncations and snapshot installations are brief, so random faults would seldom hit them.</summary>
    public void RewritesFiles(SimulatedNode node)
    {
        if (Sometimes(0.1))
            node.Disk.OperationsUntilCrash = (int)random.Between(1, 40);
        node.Disk.FailsNextSync |= Sometimes(0.03);
    }

    /// <summary>First its replies are lost or wait for its disk, while its records commit. The next fault follows its return.</summary>
    private void LoseLeader()
    {
        Later(random.Between(2_500_000, 3_500_000), LoseLeader);
        if (Leader() is not { } leader)
            return;
        long lead = random.Between(5_000, 60_000), outage = random.Between(200_000, 1_500_000);
        int deaf = random.Below(Nodes.Length);
        world.Clients.Hurry(lead);
        leader.Disk.Slowness = random.Chance(0.3) ? 200 : 1;
        Block(lead, (from, to) => from == leader.Index && to == deaf);
        world.Loop.After(lead, () => leader.Disk.Slowness = 1);
        world.Loop.After(lead + 1, () => ResetLink(leader, Nodes[deaf]));
        if (random.Chance(0.2))
            return;
        if (random.Chance(0.3))
        {
            Later(lead, () => Isolate(leader, inward: true, outward: true, outage));
            foreach (var other in Nodes)
                world.Loop.After(lead + outage + 1, () => ResetLink(leader, other));
            return;
        }

        Later(lead, leader.Crash);
        Later(lead + outage, leader.Start);
    }

    private void CutPowerInSharedSync()
    {
        if (Victim() is { Disk.PowerFailsAt: null } node)
            node.Disk.PowerFailsAt = random.Pick(SharedSteps);
    }

    private void CrashAll()
    {
        world.Coverage.CrashesOfAll++;
        foreach (var node in Nodes)
            Crash(node);
    }

    /// <summary>Nodes with stale logs return just as the leader crashes.</summary>
    private void SwapSides()
    {
        world.Trace($"all links heal and all nodes start");
        world.Network.HealLinks();
        foreach (var node in Nodes)
            node.Start();
        if (Leader() is { } leader)
            Crash(leader);
    }

    private void Pause(SimulatedNode node, long duration)
    {
        if (node.Process is not { } process)
            return;
        world.Coverage.Pauses++;
        world.Trace(node, $"pauses for {duration / 1e6} s");
        process.Pause();
        world.Loop.After(duration, process.Resume);
    }

    /// <summary>
    /// Tests leases. The machine resumes without a network, reads old messages as new and does not learn of a new leader.
    /// </summary>
    private void Suspend(SimulatedNode node)
    {
        world.Coverage.Suspensions++;
        long duration = random.Between(1_300_000, 4_000_000);
        Pause(node, duration);
        if (world.Settings.FreezesClocks && node.IsUp)
        {
            world.Coverage.FrozenClocks++;
            world.Trace(node, $"its monotonic clock stands still meanwhile");
            node.Clock.Freeze();
        }

        Later(random.Between(500, 20_000), () => Isolate(node, inward: true, outward: true, duration + random.Between(100_000, 1_500_000)));
        Later(duration, world.Clients.Burst);
    }

    private void StallDispatcher(SimulatedNode node)
    {
        long until = Math.Min(world.Loop.Now + random.Between(50_000, 2_000_000), world.Options.FaultMicros);
        world.Trace(node, $"its dispatcher stalls until {until / 1e6}");
        foreach (var replica in node.Replicas)
            replica.StalledUntil = until;
    }

    private void RestartActors(SimulatedNode node)
    {
        if (node.Process is not { IsPaused: false } process)
            return;
        world.Coverage.ActorRestarts++;
        world.Trace(node, $"restarts its actors");
        process.StopActors();
        process.StartActors();
    }

    /// <summary>A planned stop: the node transfers its leaderships, and then its process ends.</summary>
    private void Leave(SimulatedNode node)
    {
        world.Coverage.NodesLeft++;
        world.Trace(node, $"leaves");
        node.Process?.Publish(NodeLeaves.Instance);
        foreach (var replica in node.Replicas)
            replica.Ask(TransferBeforeLeaving.Instance);
        foreach (var other in Nodes.Where(static other => other.Placement is not null))
            other.Process?.Gossip.Tell(node, MemberChange.Leaving);
        world.Loop.After(Math.Min(random.Between(10_000, 1_200_000), world.Options.FaultMicros - world.Loop.Now), () =>
        {
            if (node.Process is { IsPaused: false } process)
                process.StopActors();
            Crash(node);
        });
    }

    private void SlowDisk(SimulatedNode node)
    {
        world.Coverage.SlowDisks++;
        node.Disk.Slowness = (int)random.Between(10, 2_000);
        world.Trace(node, $"its disk is {node.Disk.Slowness} times slower");
        world.Loop.After(random.Between(200_000, 4_000_000), () => node.Disk.Slowness = 1);
    }

    /// <summary>Replicas have the same data, so their disks often fill together.</summary>
    private void FillDisks()
    {
        world.Clients.Burst();
        foreach (var node in random.Chance(0.4) ? Nodes : [Victim()])
        {
            world.Coverage.FullDisks++;
            long free = random.Chance(0.5) ? 0 : random.Between(0, SimulatedDisk.Limits.HighBytes);
            world.Trace(node, $"its disk has {free} bytes left");
            node.Disk.LeaveFree(free);

            // The other program may also take what the reserve gives up.
            for (int i = random.Chance(0.3) ? 30 : 0; i > 0; i--)
                Later(i * 30_000, () => node.Disk.LeaveFree(0));
            Later(random.Between(1_000_000, 6_000_000), () => node.Disk.LeaveFree(null));
        }
    }

    private void HangDisk(SimulatedNode node)
    {
        world.Coverage.HungDisks++;
        node.Disk.HangsUntil = Math.Min(world.Loop.Now + random.Between(500_000, 8_000_000), world.Options.FaultMicros);
        world.Trace(node, $"its disk hangs until {node.Disk.HangsUntil / 1e6}");
    }
}
