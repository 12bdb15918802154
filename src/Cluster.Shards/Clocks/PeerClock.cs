namespace Cluster.Shards.Clocks;

/// <summary>
/// What is known of one peer's clocks, as offsets from this node's steady clock.
///
/// Invariant K1: the true offset lies within the interval. A reading was taken after the reading that it echoes was sent, and before it
/// arrived. A delay therefore widens the interval and never moves it.
/// </summary>
internal sealed class PeerClock
{
    /// <summary>A reading counts for this long.</summary>
    public const long FreshMicros = 10_000_000;

    /// <summary>A longer round trip is too imprecise to use.</summary>
    private const long WidthMax = 5_000_000;

    /// <summary>The rates of two steady clocks differ by less than one part in this many.</summary>
    private const long DriftParts = 20;

    /// <summary>The peer's steady clock minus the local one, as of <see cref="HeardAt"/>.</summary>
    private Interval? _steady;

    public ClockReading? Reading { get; private set; }

    public bool IsMeasured => _steady is not null;

    public long HeardAt { get; private set; }

    /// <summary>The best estimate of the peer's wall clock. Like the members below, valid only while the reading is fresh.</summary>
    public long WallEstimate => _steady!.Value.Middle + Reading!.Wall - Reading.Steady;

    public Interval Wall(long now) => Steady(now) + (Reading!.Wall - Reading.Steady);

    public Interval Time(long now) => Steady(now) + (Reading!.Time - Reading.Steady);

    /// <summary>A reading's age counts from when it was taken, not from its arrival.</summary>
    public bool IsFresh(long now) =>
        _steady is { Width: <= WidthMax } steady && now - Math.Min(HeardAt, Reading!.Steady - steady.Low) <= FreshMicros;

    public void Take(ClockReading reading, long ownProcess, long now)
    {
        if (reading.Process != Reading?.Process) _steady = null;
        else if (reading.Steady < Reading.Steady) return;
        else if (_steady is not null) _steady = Steady(now);
        (Reading, HeardAt) = (reading, now);
        if (reading.EchoProcess != ownProcess) return;

        long takenAfter = reading.EchoSteady + reading.Held - reading.Held / DriftParts;
        var measured = new Interval(reading.Steady - now, reading.Steady - Math.Min(now, takenAfter));
        var known = _steady ?? measured;
        var both = new Interval(Math.Max(known.Low, measured.Low), Math.Min(known.High, measured.High));
        // The intervals are disjoint if a steady clock stopped, as in a paused virtual machine.
        _steady = both.Width >= 0 ? both : measured;
    }

    private Interval Steady(long now) => _steady!.Value.Widen((now - HeardAt) / DriftParts);
}
