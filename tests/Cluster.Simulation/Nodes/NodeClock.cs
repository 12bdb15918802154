using Cluster.Shards.Clocks;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Nodes;

/// <summary>
/// The clocks of one machine. The monotonic clock has its own offset and rate, within the bound that leases assume. It may also
/// stand still during a pause, which breaks that bound. The wall clock drifts and jumps.
/// </summary>
internal sealed class NodeClock(EventLoop loop, SimulationRandom random) : TimeProvider
{
    /// <summary>How long peers may still act on an old reading, including its time in transit.</summary>
    private const long MemoryMicros = PeerClock.FreshMicros + 5_000_000;

    private readonly long _offset = random.Between(1_000_000, 1_000_000_000);
    private readonly double _rate = 1 + random.Between(-20, 20) / 1000.0;
    private readonly double _wallDrift = random.Between(-1_000, 1_000) / 1e6;
    private readonly List<(long Reading, long Micros)> _freezes = [];
    private long _frozenMicros;
    private long? _frozenAt;
    private long _wallOffset = random.Between(-50_000, 50_000);
    private long _forgottenAt;
    private long _driftsSince;

    /// <summary>Monotonic, µs.</summary>
    public long Now => _offset + (long)(((_frozenAt ?? loop.Now) - _frozenMicros) * _rate);

    /// <summary>For cluster time, which never stands still here. So the checks of expiry hold in runs with frozen clocks too.</summary>
    public TimeProvider Running => field ??= new RunningClock(this);

    /// <summary>A lease from before the last freeze may still seem to hold.</summary>
    public bool WasFrozenLately =>
        _frozenAt is not null || (_freezes is [.., var last] && Now - last.Reading < ReplicaSettings.PromiseMicros);

    public bool WasWrongLately => IsWrong || loop.Now < _forgottenAt;

    /// <summary>Owns the timers that are created from now on.</summary>
    public NodeProcess? Process { get; set; }

    public override long TimestampFrequency => 1_000_000;

    private bool IsWrong => Math.Abs(_wallOffset) > 100_000 || HasDriftedFar;

    private long Drift => (long)((loop.Now - _driftsSince) * _wallDrift);

    private bool HasDriftedFar => Math.Abs(Drift) > 150_000;

    /// <summary>The reading of a freeze stands for its end, because all work that has waited runs then.</summary>
    public long ToVirtualTime(long monotonic) =>
        (long)((monotonic - _offset) / _rate) + _freezes.Sum(freeze => freeze.Reading <= monotonic ? freeze.Micros : 0);

    public void Freeze() => _frozenAt ??= loop.Now;

    public void Thaw()
    {
        if (_frozenAt is not { } since)
            return;
        _freezes.Add((Now, loop.Now - since));
        _frozenMicros += loop.Now - since;
        _frozenAt = null;
    }

    public void JumpTo(long wallOffset)
    {
        if (IsWrong)
            _forgottenAt = loop.Now + MemoryMicros;
        _wallOffset = wallOffset;
    }

    /// <summary>In a long run, drift alone can part two clocks by more than the permitted skew.</summary>
    public void SetRight()
    {
        JumpTo(0);
        if (HasDriftedFar)
            _driftsSince = loop.Now;
    }

    public override long GetTimestamp() => Now;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddTicks(
        (SimulatedWorld.EpochMicros + loop.Now + _wallOffset + Drift) * TimeSpan.TicksPerMicrosecond);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new ProcessTimer(loop, Process!, _rate, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private long RunningNow() => _offset + (long)(loop.Now * _rate);

    private sealed class RunningClock(NodeClock clock) : TimeProvider
    {
        public override long TimestampFrequency => clock.TimestampFrequency;

        public override long GetTimestamp() => clock.RunningNow();

        public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            clock.CreateTimer(callback, state, dueTime, period);
    }

    /// <summary>A periodic timer. Events of an earlier setting stay in the loop and are ignored.</summary>
    private sealed class ProcessTimer(EventLoop loop, NodeProcess process, double rate, Action tick) : SimulationEvent, ITimer
    {
        private long _dueAt;
        private TimeSpan _period;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            long delay = (long)Math.Ceiling(dueTime.TotalMicroseconds / rate);
            (_dueAt, _period) = (loop.Now + delay, period);
            loop.After(delay, this);
            return true;
        }

        public override void Run()
        {
            if (loop.Now < _dueAt || !process.MayRun(this))
                return;
            tick();
            if (_period == Timeout.InfiniteTimeSpan)
                Dispose();
            else if (loop.Now >= _dueAt)
                Change(_period, _period);
        }

        public void Dispose() => _dueAt = long.MaxValue;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
