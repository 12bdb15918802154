using Cluster.Shards.Clocks;
using Cluster.Simulation.Nodes;

namespace Cluster.Simulation.Bugs;

/// <summary>Plants the bugs of the clock agreement, by setting a node's clock as the faulty agreement would.</summary>
internal sealed class ClockBugs(SeamBug bug)
{
    public void Started(NodeClocks clocks)
    {
        if (bug != SeamBug.LeadsBeforeClocksAgree || clocks.IsAgreed)
            return;
        long now = clocks.Hybrid.Steady;
        long own = clocks.Hybrid.MachineWall - now;
        PrivateState.LearnTime(clocks, timeOfDay: own, own, now);
    }

    public void Heard(NodeClocks clocks, ClockReading reading)
    {
        var hybrid = clocks.Hybrid;
        if (bug == SeamBug.ClockFollowsOnePeer && reading.Wall > hybrid.Now)
            hybrid.Set(reading.Wall - hybrid.Steady, hybrid.Leaps);
    }

    public void Ticked(NodeClocks clocks)
    {
        var hybrid = clocks.Hybrid;
        if (bug == SeamBug.LeapMovesExpiry && hybrid.Leaps.Sum != 0)
            hybrid.Set(hybrid.Offset + hybrid.Leaps.Sum, hybrid.Leaps with { Sum = 0 });
    }
}
