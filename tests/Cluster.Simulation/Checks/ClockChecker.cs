using System.Collections.Immutable;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Checks;

/// <summary>
/// Compares cluster time with the true time (docs/design/time.md). Wrong wall clocks must not move it, even if all of them are wrong.
/// The exception is a start from wall clocks alone after a majority was wrong: then the downtime cannot be known.
/// </summary>
internal sealed class ClockChecker(SimulatedWorld world)
{
    public const long SkewMaxMicros = 500_000;

    /// <summary>Monotonic clocks drift by 2 % while wall clocks are wrong, and each leap may add the permitted skew.</summary>
    public const long ToleranceMicros = 3_000_000;

    private ImmutableArray<Guid> _nodes = [];
    private bool _majorityWasWrong;

    /// <summary>False after the exception has occurred.</summary>
    public bool IsTimeKnowable { get; private set; } = true;

    /// <summary>Every replica so far has run on a cluster time within the permitted skew of the true time.</summary>
    public bool StayedWithinSkew { get; private set; } = true;

    public void Uses(NodeProcess process) => StayedWithinSkew &= !process.Clocks.IsAgreed || Math.Abs(ErrorOf(process)) < SkewMaxMicros;

    public long ErrorOf(NodeProcess process) => process.Clocks.Hybrid.Now - SimulatedWorld.EpochMicros - world.Loop.Now;

    /// <summary>The node starts and will compare the clocks of these nodes.</summary>
    public void Starts(SimulatedNode node, ImmutableArray<Guid> nodes)
    {
        if (node.IsCurrent)
            _nodes = nodes;
        Jumped();
    }

    public void Jumped() => _majorityWasWrong |=
        _nodes.Count(id => world.NodeOf(id).Clock.WasWrongLately) > _nodes.Length / 2
        || world.Nodes.Count(static node => node.Clock.WasWrongLately) > world.Nodes.Length / 2;

    public void StartedFromWallClocks()
    {
        world.Coverage.StartsFromWallClocks++;
        if (!_majorityWasWrong || !IsTimeKnowable)
            return;
        IsTimeKnowable = false;
        world.Coverage.TimeUnknowable++;
    }

    public void ReportedWrong(SimulatedNode node)
    {
        world.Coverage.ClocksReportedWrong++;
        if (!node.Clock.WasWrongLately && !_majorityWasWrong)
            world.Fail($"node {node.Index}: a correct wall clock is reported as wrong");
    }

    public void Check(NodeProcess process)
    {
        if (!process.Clocks.IsAgreed)
            return;
        long error = ErrorOf(process);
        if (IsTimeKnowable && Math.Abs(error) > ToleranceMicros)
            world.Fail($"node {process.Node.Index}: cluster time is off by {error / 1e6:F3} s");
        error += process.Clocks.Hybrid.Leaps.Sum;
        if (process.Node.IsCurrent && world.Faults.QuietMicros > 5_000_000 && Math.Abs(error) > 2 * SkewMaxMicros)
            world.Fail($"node {process.Node.Index}: all clocks are correct again, but the time of day is off by {error / 1e6:F3} s");
    }
}
