namespace Cluster.Storage.Threading;

/// <summary>
/// The writer threads of a node. Participants are assigned round-robin. Further threads, started on first use, run background work.
/// </summary>
internal sealed class WriterPool : IStorageScheduler, IDisposable
{
    public const string BackgroundThreadName = "storage-background", HousekeepingThreadName = "storage-housekeeping";

    private readonly WriterLane[] _lanes;
    private readonly Lock _gate = new();
    private readonly List<WriterLane> _background = [];
    private readonly List<WriterLane> _housekeeping = [];
    private uint _nextBackground;
    private uint _nextHousekeeping;
    private int _next = -1;

    public WriterPool(int threads = 2)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(threads, 1);
        _lanes = new WriterLane[threads];
        for (var i = 0; i < threads; i++)
            _lanes[i] = new WriterLane($"storage-writer-{i + 1}");
    }

    internal int BackgroundThreads { get; init; } = 1;

    internal int HousekeepingThreads { get; init; } = 1;

    public IStorageLane Assign() => _lanes[(uint)Interlocked.Increment(ref _next) % (uint)_lanes.Length];

    public IStorageLane AssignBackground()
    {
        lock (_gate)
            return NextOf(_background, ref _nextBackground, BackgroundThreads, BackgroundThreadName);
    }

    /// <summary>It is called while shards serve. At the process's limit of threads, a lane that exists takes the work.</summary>
    public IStorageLane AssignHousekeeping()
    {
        lock (_gate)
        {
            try
            {
                return NextOf(_housekeeping, ref _nextHousekeeping, HousekeepingThreads, HousekeepingThreadName);
            }
            catch (OutOfMemoryException)
            {
                return _housekeeping.Concat(_background).Concat(_lanes).First();
            }
        }
    }

    /// <summary>Stops the threads after their current rounds. Close the logs first.</summary>
    public void Dispose()
    {
        WriterLane[] all;
        lock (_gate)
            all = [.. _housekeeping, .. _background, .. _lanes];
        foreach (var lane in all)
            lane.Dispose();
    }

    private static WriterLane NextOf(List<WriterLane> lanes, ref uint next, int most, string name)
    {
        if (lanes.Count < most)
            lanes.Add(new WriterLane(name, isUrgent: false));
        return lanes[(int)(next++ % lanes.Count)];
    }
}
