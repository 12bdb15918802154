using Cluster.Simulation.Replicas;

namespace Cluster.Simulation.World;

// Wall clocks that leap and are set right. Any seed may move one clock. One seed in three has a series of clock faults besides.
public sealed partial class FaultPlan
{
    private static readonly long[] ClockErrors = [60_000_000, 3_600_000_000, 365 * 86_400_000_000];

    private void PlanClockFault() => Later(_random.Around(7_000_000), () =>
    {
        _world.Clients.Burst();
        long offset = ClockErrors[_random.Below(ClockErrors.Length)] * (_random.Chance(0.5) ? 1 : -1);
        SimulatedNode victim = Victim();
        switch (_random.Below(8))
        {
            case 0 when _world.AllClocksMayLeap:
                _world.Coverage.LeapsOfAllClocks++;
                foreach (SimulatedNode node in Nodes)
                    Later(_random.Between(0, 1_000_000), () => JumpClock(node, offset));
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
        JumpClock(node, _random.Chance(0.3) ? _random.Between(-100_000, 100_000) : _random.Between(-300_000_000, 300_000_000));

    private void JumpClock(SimulatedNode node, long offset)
    {
        _world.Coverage.ClockJumps++;
        _world.Trace(node, $"wall clock off by {offset / 1e6} s");
        node.Clock.JumpTo(offset);
        _world.Clocks.Jumped();
        _world.Loop.After(_random.Between(500_000, 10_000_000), () =>
        {
            _world.Trace(node, $"wall clock set right");
            node.Clock.JumpTo(0);
        });
    }
}
