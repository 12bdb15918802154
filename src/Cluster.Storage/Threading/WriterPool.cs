namespace Cluster.Storage.Log;

/// <summary>
/// The writer threads of a node. Participants are assigned round-robin. Two more threads, started on first use, run background work.
/// </summary>
public sealed class WriterPool : IStorageScheduler, IDisposable
{
    public const string BackgroundThreadName = "storage-background", HousekeepingThreadName = "storage-housekeeping";

    private readonly WriterLane[] _lanes;
    private readonly Lock _gate = new();
    private WriterLane? _background;
    private WriterLane? _housekeeping;
    private int _next = -1;

    public WriterPool(int threads = 2)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(threads, 1);
        _lanes = new WriterLane[threads];
        for (var i = 0; i < threads; i++)
            _lanes[i] = new WriterLane($"storage-writer-{i + 1}");
    }

    public IStorageLane Assign() => _lanes[(uint)Interlocked.Increment(ref _next) % (uint)_lanes.Length];

    public IStorageLane AssignBackground()
    {
        lock (_gate)
            return _background ??= new WriterLane(BackgroundThreadName, isUrgent: false);
    }

    /// <summary>It is called while shards serve. At the process's limit of threads, a lane that exists takes the work.</summary>
    public IStorageLane AssignHousekeeping()
    {
        lock (_gate)
        {
            try
            {
                return _housekeeping ??= new WriterLane(HousekeepingThreadName, isUrgent: false);
            }
            catch (OutOfMemoryException)
            {
                return _background ?? _lanes[0];
            }
        }
    }

    /// <summary>Stops the threads after their current rounds. Close the logs first.</summary>
    public void Dispose()
    {
        _housekeeping?.Dispose();
        _background?.Dispose();
        foreach (var lane in _lanes)
            lane.Dispose();
    }
}
