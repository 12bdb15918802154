namespace Cluster.Storage.Time;

/// <summary>
/// Cluster time on one node, in µs (docs/design/time.md). It starts at the wall clock's reading and then follows the monotonic clock, so
/// wall clock steps do not affect it. Only <see cref="Set"/> adjusts it. The time of day is cluster time plus <see cref="Leaps"/>. Any
/// thread.
/// Invariant H1: no value is ahead of <see cref="Now"/> by more than twice the permitted skew, whatever was issued or observed before.
/// </summary>
internal sealed class HybridClock
{
    private readonly TimeProvider _time;
    private readonly double _microsPerTick;
    private long _offset;
    private long _last;
    private long _newestBirth;
    private volatile ClockLeaps _leaps = ClockLeaps.None;

    public HybridClock(TimeProvider time, TimeSpan skewMax)
    {
        _time = time;
        _microsPerTick = 1e6 / time.TimestampFrequency;
        SkewMax = (long)skewMax.TotalMicroseconds;
        _offset = MachineWall - Steady;
        TimeOfDay = new TimeOfDayProvider(this, time);
    }

    public HybridClock(TimeProvider time)
        : this(time, TimeSpan.FromMilliseconds(500))
    {
    }

    /// <summary>How far two clocks that agree may differ, µs.</summary>
    public long SkewMax { get; }

    /// <summary>The machine's unadjusted wall clock, in µs since 1970.</summary>
    public long MachineWall => (_time.GetUtcNow().UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond;

    public long Steady => (long)(_time.GetTimestamp() * _microsPerTick);

    /// <summary>Cluster time minus the monotonic clock.</summary>
    public long Offset => Volatile.Read(ref _offset);

    public long Now => Steady + Offset;

    public ClockLeaps Leaps => _leaps;

    /// <summary>The machine's timers and monotonic clock, with the agreed time of day in place of its wall clock.</summary>
    public TimeProvider TimeOfDay { get; }

    /// <summary>The latest session creation time that this node has seen.</summary>
    public long NewestBirth => Volatile.Read(ref _newestBirth);

    /// <summary>Cluster time for a record: above every value given or observed before, as far as H1 allows.</summary>
    public long Next()
    {
        while (true)
        {
            var seen = Volatile.Read(ref _last);
            var now = Now;
            var lead = seen - now;
            var next = lead < 0 || lead > 2 * SkewMax ? now : lead > SkewMax ? seen : seen + 1;
            if (Interlocked.CompareExchange(ref _last, next, seen) == seen)
                return next;
        }
    }

    /// <summary>Advances to a peer's value, unless it is ahead by more than the permitted skew.</summary>
    public void Observe(long remote)
    {
        if (remote <= Now + SkewMax)
            Raise(ref _last, remote);
    }

    /// <summary>
    /// The creation time for a new session. These times only order sessions, so H1 does not bound them. A shard rejects unknown sessions
    /// that are no newer than one it has evicted, and the evicted one may have a creation time in the future.
    /// </summary>
    public long NextBirth() => Math.Max(Next(), NewestBirth + 1);

    public void ObserveBirth(long birth) => Raise(ref _newestBirth, birth);

    /// <summary>The expiry time for a time of day. Never 0, which means no expiry.</summary>
    public long FromTimeOfDay(long timeOfDay) => Shift(timeOfDay, -_leaps.Sum);

    public long ToTimeOfDay(long clusterTime) => Shift(clusterTime, _leaps.Sum);

    /// <summary>Adopts the time that the nodes have agreed on.</summary>
    public void Set(long offset, ClockLeaps leaps)
    {
        Volatile.Write(ref _offset, offset);
        _leaps = leaps;
    }

    /// <summary>Shifts a time, clamped to the range from 1 to long.MaxValue.</summary>
    public static long Shift(long time, long by) => by > 0 && time > long.MaxValue - by ? long.MaxValue : Math.Max(1, time + by);

    private static void Raise(ref long place, long value)
    {
        while (true)
        {
            var seen = Volatile.Read(ref place);
            if (value <= seen || Interlocked.CompareExchange(ref place, value, seen) == seen)
                return;
        }
    }

    private sealed class TimeOfDayProvider(HybridClock clock, TimeProvider machine) : TimeProvider
    {
        public override long TimestampFrequency => machine.TimestampFrequency;

        public override long GetTimestamp() => machine.GetTimestamp();

        public override DateTimeOffset GetUtcNow() =>
            DateTimeOffset.UnixEpoch.AddTicks(clock.ToTimeOfDay(clock.Now) * TimeSpan.TicksPerMicrosecond);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            machine.CreateTimer(callback, state, dueTime, period);
    }
}
