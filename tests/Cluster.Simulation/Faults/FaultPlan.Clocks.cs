using Cluster.Simulation.Nodes;

namespace Cluster.Simulation.Faults;

// Wall clocks that jump and are corrected. Any seed may move a clock. Every third seed adds a series of clock faults.
internal sealed partial class FaultPlan
{
    private static readonly long[] ClockErrors = [60_000_000, 3_600_000_000, 365 * 86_400_000_000];

    private void PlanClockFault() => Later(random.Around(5_000_000), () =>
    {
        world.Clients.Burst();
        long offset = ClockErrors[random.Below(ClockErrors.Length)] * (random.Chance(0.5) ? 1 : -1);
        SimulatedNode victim = Victim();
        switch (random.Below(8))
        {
            case 0 when world.Options.Seed % 6 == 0:
                world.Coverage.LeapsOfAllClocks++;
                foreach (SimulatedNode node in Nodes)
                    Later(random.Between(0, 1_000_000), () => JumpClock(node, offset));
                break;
            case 1:
                JumpClock(victim, offset);
                CrashAll();
                break;
            case 2 or 3 or 4:
                JumpClock(victim, offset);
                Crash(victim);
                break;
            default:
                JumpClock(victim, offset);
                break;
        }

        PlanClockFault();
    });

    private void JumpClock(SimulatedNode node) =>
        JumpClock(node, random.Chance(0.3) ? random.Between(-100_000, 100_000) : random.Between(-300_000_000, 300_000_000));

    private void JumpClock(SimulatedNode node, long offset)
    {
        world.Coverage.ClockJumps++;
        world.Trace(node, $"wall clock off by {offset / 1e6} s");
        node.Clock.JumpTo(offset);
        world.Clocks.Jumped();
        world.Loop.After(random.Between(500_000, 10_000_000), () =>
        {
            world.Trace(node, $"wall clock set right");
            node.Clock.JumpTo(0);
        });
    }
}
