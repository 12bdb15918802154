using Cluster.Storage.Threading;

namespace Cluster.Storage.Log.DiskSpace;

/// <summary>
/// Frees the space of a shard's deleted files in small steps on the housekeeping lane. Closing such a file would free it at once, and on a
/// file system that discards freed blocks, every sync of the disk waits for that: about a second for each GiB. Any thread.
/// Invariant: a file arrives only after its deletion is durable and its last reader has left, so nothing can see it shortened. After a
/// crash the file system frees the rest by itself.
/// </summary>
/// <param name="isShortOfSpace">Writes then wait for the space anyway, so files are freed at once.</param>
internal sealed class FileReclaimer(StorageEnvironment environment, Func<bool> isShortOfSpace) : IStorageParticipant
{
    public const int StepBytes = 4 << 20;

    /// <summary>With more files waiting, steps follow without a pause, so that their space does not pile up.</summary>
    private const int WaitingMax = 16;

    private readonly Lock _gate = new();
    private readonly Queue<IDataFile> _files = new();
    private IStorageLane? _lane;
    private bool _isClosed;

    /// <summary>Takes over the file. One that needs only one step is freed at once.</summary>
    public void Add(IDataFile file, long length)
    {
        lock (_gate)
        {
            if (length > StepBytes && !_isClosed && !isShortOfSpace())
            {
                _files.Enqueue(file);
                if (_files.Count == 1)
                    (_lane ??= environment.Scheduler.AssignHousekeeping()).Schedule(this);
                return;
            }
        }

        file.Dispose();
    }

    /// <summary>The lane's next round frees all files, because no later one may follow.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            if (_files.Count > 0)
                _lane!.Schedule(this);
        }
    }

    void IStorageParticipant.WriteStep()
    {
        var began = environment.Time.GetTimestamp();
        while (Oldest() is ({ } file, var waiting))
        {
            if (!Volatile.Read(ref _isClosed) && !isShortOfSpace() && file.TryShrinkDeleted(StepBytes))
            {
                // The disk gets as much time for other work as this step took.
                _lane!.ScheduleAfter(this, waiting > WaitingMax ? TimeSpan.Zero : environment.Time.GetElapsedTime(began));
                return;
            }

            file.Dispose();
            lock (_gate)
                _files.Dequeue();
        }
    }

    void IStorageParticipant.SyncStep()
    {
    }

    private (IDataFile? File, int Waiting) Oldest()
    {
        lock (_gate)
            return (_files.TryPeek(out var file) ? file : null, _files.Count);
    }
}
