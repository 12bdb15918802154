using Cluster.Platform.Threading;
using Cluster.Simulation.World;
using Cluster.Storage.Threading;

namespace Cluster.Simulation.Scale;

/// <summary>The clock, timers and disk threads of one node. They have no faults, and computing takes no time.</summary>
internal sealed class Machine(EventLoop loop) : TimeProvider, IStorageScheduler, IStorageLane, IBlockingWorkers
{
    private const long DiskMicros = 500;

    /// <summary>The product takes a time of 0 for none.</summary>
    private const long BootMicros = 100_000_000;

    private List<IStorageParticipant> _round = [];

    public bool IsDead { get; set; }

    /// <summary>Monotonic, µs.</summary>
    public long Now => BootMicros + loop.Now;

    public override long TimestampFrequency => 1_000_000;

    public override long GetTimestamp() => Now;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddMicroseconds(SimulatedWorld.EpochMicros + loop.Now);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new MachineTimer(loop, this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    public void Every(TimeSpan period, Action tick) => new MachineTimer(loop, this, tick).Change(period, period);

    public void After(long micros, Action work) => loop.After(micros, () =>
    {
        if (!IsDead)
            work();
    });

    public void Run(Action work) => After(DiskMicros, work);

    public IStorageLane Assign() => this;

    public IStorageLane AssignBackground() => this;

    public void Schedule(IStorageParticipant participant)
    {
        if (_round.Count == 0)
            Run(Sync);
        if (!_round.Contains(participant))
            _round.Add(participant);
    }

    public void ScheduleAfter(IStorageParticipant participant, TimeSpan delay) =>
        After((long)delay.TotalMicroseconds, () => Schedule(participant));

    public bool TryRun(IBlockingWork work)
    {
        Run(work.Run);
        return true;
    }

    public bool TryRunScan(IBlockingWork work) => TryRun(work);

    public bool TryRunLong(IBlockingWork work) => TryRun(work);

    public void Dispose() => IsDead = true;

    private void Sync()
    {
        (var round, _round) = (_round, []);
        round.ForEach(static participant => participant.WriteStep());
        round.ForEach(static participant => participant.SyncStep());
    }

    /// <summary>Events of an earlier setting stay in the loop and are ignored.</summary>
    private sealed class MachineTimer(EventLoop loop, Machine machine, Action tick) : SimulationEvent, ITimer
    {
        private long _dueAt;
        private TimeSpan _period;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            (_dueAt, _period) = (long.MaxValue, period);
            if (dueTime == Timeout.InfiniteTimeSpan)
                return true;
            _dueAt = loop.Now + (long)dueTime.TotalMicroseconds;
            loop.After(_dueAt - loop.Now, this);
            return true;
        }

        public override void Run()
        {
            if (loop.Now < _dueAt || machine.IsDead)
                return;
            tick();
            if (loop.Now >= _dueAt)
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
