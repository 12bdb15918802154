using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Faults;

/// <summary>Chooses what fails and when. Faults overlap, because most real failures need two of them.</summary>
internal sealed partial class FaultPlan(SimulatedWorld world, SimulationRandom random)
{
    private readonly long _interval = world.Options.FaultIntervalMicros ?? random.Between(400_000, 2_000_000);
    private bool _isWild;
    private long? _endedAt;

    public DiskDamage Damage => field ??= new(world, new SimulationRandom(world.Options.Seed));

    public bool IsActive => _endedAt is null;

    /// <summary>The time since the faults stopped, or 0.</summary>
    public long QuietMicros => world.Loop.Now - _endedAt ?? 0;

    private SimulatedNode[] Nodes => world.Nodes;

    /// <summary>Decides on a small disturbance, such as a late message. Always false while no faults are injected.</summary>
    public bool Sometimes(double probability) => _isWild && random.Chance(probability);

    public void Begin()
    {
        long duration = world.Options.FaultMicros;
        switch (world.Options.Scenario)
        {
            case Scenario.LeaderDies:
                Later(duration / 2 + random.Between(0, 1_000_000), () => Leader()!.Crash());
                break;
            case Scenario.Transfers:
                Later(5_000_000, () => Repeat(TransferLeadership));
                break;
            case Scenario.LossyLinks:
                (_isWild, world.Network.Loss, world.Network.Stragglers) = (true, 0.02, 0.01);
                break;
            case Scenario.Failovers:
                Later(3_000_000, LoseLeader);
                break;
            case Scenario.AllFaults:
                BeginAllFaults(duration);
                break;
        }
    }

    public void End()
    {
        (_isWild, _endedAt) = (false, world.Loop.Now);
        world.Trace($"faults stop");
        world.Network.HealAll();
        foreach (var node in Nodes)
        {
            node.Disk.Heal();
            node.Clock.SetRight();
            node.Process?.Resume();
            node.Start();
        }
    }

    private void BeginAllFaults(long duration)
    {
        _isWild = true;
        if (random.Chance(0.5))
        {
            world.Network.Loss = random.Between(0, 40) / 1000.0;
            world.Network.Duplication = random.Between(0, 100) / 1000.0;
            world.Network.Stragglers = random.Between(0, 40) / 1000.0;
            world.Network.MeanDelay = random.Between(100, 3_000);
        }

        // A run without a change of leaders proves little.
        Later(duration * 3 / 4, () =>
        {
            if (world.Shards[0] is { Checker.Elections: 1, Leader: { } leader })
                Crash(leader.Node);
        });
        if (world.Options.Recovers ?? random.Chance(0.1))
            PlanRecovery(duration);
        else if (world.Settings.DamagesFiles)
            Later(3_000_000, () => Repeat(DamageFiles));
        if (world.Options.Seed % 3 == 0)
        {
            world.Coverage.SeedsWithClockFaults++;
            PlanClockFault();
        }

        for (int i = 0; world.Settings.SharesSyncs && i < 2; i++)
            Later(random.Between(0, duration), CutPowerInSharedSync);
        for (int i = 0; world.Settings.FillsDisks && i < 3; i++)
            Later(random.Between(0, duration), FillDisks);
        Later(random.Between(0, 2_000_000), () => Repeat(Strike));
    }

    /// <summary>Skips the fault if the faults have stopped by then.</summary>
    private void Later(long micros, Action fault) => world.Loop.After(micros, () =>
    {
        if (IsActive)
            fault();
    });

    /// <summary>Clients start a burst first, so the fault hits commands in flight.</summary>
    private void Repeat(Action fault) => Later(random.Around(_interval), () =>
    {
        if (random.Chance(0.9))
            world.Clients.Burst();
        world.Coverage.Faults++;
        Later(random.Around(8_000), fault);
        Repeat(fault);
    });

    private void Strike()
    {
        var victim = Victim();
        Action fault = random.Below(36) switch
        {
            0 or 1 => () => Crash(victim),
            2 or 3 => () => victim.Disk.OperationsUntilCrash = (int)random.Between(1, 40),
            4 => CrashAll,
            5 or 6 => () => Isolate(victim, inward: true, outward: true),
            7 => () => Isolate(victim, inward: true, outward: false),
            8 => () => Isolate(victim, inward: false, outward: true),
            9 => BlockOneLink,
            34 or 35 => () => Narrow(victim),
            10 => SplitInTwo,
            11 => () => Pause(victim, random.Between(50_000, 4_000_000)),
            12 or 13 => () => SlowDisk(victim),
            14 => () => HangDisk(victim),
            15 => () => victim.Disk.FailsNextSync = true,
            16 or 17 => SwapSides,
            18 => () => JumpClock(victim),
            19 or 20 => TransferLeadership,
            21 => () => Leave(victim),
            22 or 23 => () => Suspend(Leader() ?? victim),
            24 or 25 => TransferAndIsolate,
            26 or 27 or 28 or 29 => ChangeMembers,
            30 or 31 => LoseFolder,
            32 => () => StallDispatcher(victim),
            _ => () => RestartActors(victim),
        };
        fault();
    }

    private SimulatedNode? Leader() =>
        Array.FindAll(Nodes, static node => Array.Exists(node.Replicas, static replica => replica.Core?.Role == ReplicaRole.Leader))
            is { Length: > 0 } leaders ? random.Pick(leaders) : null;

    private SimulatedNode Victim() => (random.Chance(0.4) ? Leader() : null) ?? random.Pick(Nodes);
}
