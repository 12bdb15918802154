using Cluster.Platform.Threading;
using Cluster.Simulation.World;
using Cluster.Storage.Threading;

namespace Cluster.Simulation.Nodes;

/// <summary>Replaces the writer lanes and blocking workers of a process. Their work runs as events, delayed by the disk.</summary>
internal sealed class DiskThreads : IStorageScheduler, IBlockingWorkers
{
    private readonly SimulatedWorld _world;
    private readonly NodeProcess _process;
    private readonly Lane[] _lanes;
    private readonly Lane _background;
    private readonly Lane _housekeeping;
    private int _assigned;

    public DiskThreads(SimulatedWorld world, NodeProcess process)
    {
        (_world, _process) = (world, process);
        _lanes = world.Settings.SharesSyncs && process.Node.Index % 3 != 2 ? [new Lane(this)] : [new Lane(this), new Lane(this)];
        (_background, _housekeeping) = (new Lane(this), new Lane(this));
    }

    private SimulatedDisk Disk => _process.Node.Disk;

    public IStorageLane Assign() => _lanes[_assigned++ % _lanes.Length];

    public IStorageLane AssignBackground() => _background;

    public IStorageLane AssignHousekeeping() => _housekeeping;

    public bool TryRun(IBlockingWork work)
    {
        if (_world.Faults.Sometimes(0.01))
        {
            _world.Coverage.WorkersBusy++;
            return false;
        }

        Run(work.Run);
        return true;
    }

    public bool TryRunScan(IBlockingWork work) => TryRun(work);

    public bool TryRunLong(IBlockingWork work) => TryRun(work);

    bool IBlockingWorkers.TryRunBeside(IBlockingWork work)
    {
        if (Disk.HoldsNextReadBeside is not { } hold)
            return TryRun(work);
        Disk.HoldsNextReadBeside = null;
        hold(work);
        return true;
    }

    public void Run(Action work)
    {
        long queued = _world.Faults.Sometimes(0.2) ? _world.Random.Around(30_000) : 0;
        _world.Loop.After(queued + Disk.NextAccessMicros(), () => Execute(work, static action => action()));
    }

    public void Dispose()
    {
    }

    private void Execute<T>(T state, Action<T> work)
    {
        if (!_process.IsAlive)
            return;
        Disk.WithFaults(state, work);
        if (!Disk.HasCrashed)
            return;
        _world.Coverage.CrashesInFileOperations++;
        _world.Faults.Crash(_process.Node);
    }

    /// <summary>Works in rounds: all writes, then the disk's delay, then all syncs.</summary>
    private sealed class Lane(DiskThreads threads) : SimulationEvent, IStorageLane
    {
        private List<IStorageParticipant> _waiting = [];
        private List<IStorageParticipant> _round = [];

        private EventLoop Loop => threads._world.Loop;

        public void Schedule(IStorageParticipant participant)
        {
            if (_waiting.Count + _round.Count == 0)
                Loop.After(10, this);
            if (!_waiting.Contains(participant))
                _waiting.Add(participant);
        }

        public void ScheduleAfter(IStorageParticipant participant, TimeSpan delay) =>
            Loop.After((long)delay.TotalMicroseconds, () => Schedule(participant));

        public override void Run() => threads.Execute(this, static lane => lane.Step());

        private void Step()
        {
            if (_round.Count == 0)
            {
                (_round, _waiting) = (_waiting, _round);
                foreach (var participant in _round)
                    participant.WriteStep();
                threads.Disk.ScheduleSyncs(this);
                return;
            }

            foreach (var participant in _round)
                participant.SyncStep();
            _round.Clear();
            if (_waiting.Count > 0)
                Loop.After(10, this);
        }
    }
}
