using System.Collections.Immutable;
using Cluster.Simulation.Replicas;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Checks;

/// <summary>
/// Judges cluster time by the true time (docs/time.md). No wrong clock moves it, whether of a minority or of all nodes. The one exception
/// is a start from wall clocks alone after a majority of them was wrong: nothing can know then how long the cluster was down.
/// </summary>
public sealed class ClockChecker(SimulatedWorld world)
{
    /// <summary>Simulated steady clocks drift by 2 % while wall clocks are wrong, and every leap may add the permitted skew.</summary>
    public const long ToleranceMicros = 3_000_000;

    private ImmutableArray<Guid> _nodes = [];
    private bool _majorityWasWrong;

    /// <summary>False after the exception.</summary>
    public bool IsTimeKnowable { get; private set; } = true;

    private long TrueTime => SimulatedWorld.EpochMicros + world.Loop.Now;

    public long ErrorOf(SimulatedNode node) => node.Hybrid.Now - TrueTime;

    /// <summary>A node starts, and counts the clocks of these nodes.</summary>
    public void Counts(SimulatedNode node, ImmutableArray<Guid> nodes)
    {
        if (node.IsCurrent)
            _nodes = nodes;
        Jumped();
    }

    public void Jumped() =>
        _majorityWasWrong |= _nodes.Count(id => world.Nodes[SimulatedWorld.IndexOf(id)].Clock.WasWrongLately) > _nodes.Length / 2
            || world.Nodes.Count(static node => node.Clock.WasWrongLately) > world.Nodes.Length / 2;

    public void Founded()
    {
        world.Coverage.StartsFromWallClocks++;
        if (!_majorityWasWrong || !IsTimeKnowable)
            return;
        IsTimeKnowable = false;
        world.Coverage.TimeUnknowable++;
    }

    public void Accused(SimulatedNode node)
    {
        world.Coverage.ClocksWrong++;
        if (!node.Clock.WasWrongLately && !_majorityWasWrong)
            world.Fail($"node {node.Index}: its wall clock is right, and is called wrong");
    }

    /// <summary>A leader stamps a record.</summary>
    public void Stamps(SimulatedNode node)
    {
        if (!node.Clocks.IsAgreed)
            world.Fail($"node {node.Index} stamps a record before it knows cluster time");
    }

    public void Check(SimulatedNode node)
    {
        if (!node.Clocks.IsAgreed)
            return;
        long error = ErrorOf(node);
        if (IsTimeKnowable && Math.Abs(error) > ToleranceMicros)
            world.Fail($"node {node.Index}: cluster time is off by {error / 1e6:F3} s");
        error += node.Hybrid.Leaps.Sum;
        if (node.IsCurrent && world.Faults.QuietMicros > 5_000_000 && Math.Abs(error) > 2 * SimulatedNode.SkewMaxMicros)
            world.Fail($"node {node.Index}: all clocks are right again, and the time of day is off by {error / 1e6:F3} s");
    }
}
