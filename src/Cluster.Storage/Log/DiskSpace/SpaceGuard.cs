using Cluster.Storage.Diagnostics;
using Cluster.Storage.Threading;

namespace Cluster.Storage.Log.DiskSpace;

/// <summary>
/// Checks the free space of one data folder every second and keeps a reserve file there (S10). Client writes stop at the low watermark,
/// while accepted writes still fit, and resume at the high watermark. If the disk fills anyway, the reserve is spent on what keeps the
/// shards manageable or frees space: votes, control records, marks, deletes and merges.
/// Invariants:
/// I1 A shortage ends only when free space reaches the high watermark plus the amount needed to refill the reserve.
/// I2 The last quarter of the reserve is only for the node state file, so a full disk never prevents a vote.
/// </summary>
internal sealed class SpaceGuard : IStorageParticipant, IDisposable
{
    public const string ReserveFileName = "space.reserve";

    /// <summary>The reserve is released in this many steps.</summary>
    private const int Steps = 8;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly string _folder;
    private readonly SpaceLimits _limits;
    private readonly IFileLayer _files;
    private readonly IStorageEvents _events;
    private readonly IStorageLane _lane;
    private readonly IDataFile? _reserve;
    private StorageFailedException? _shortage;
    private bool _disposed;

    private SpaceGuard(string folder, SpaceLimits limits, StorageEnvironment environment, IDataFile? reserve)
    {
        _folder = folder;
        _limits = limits;
        _files = environment.Files;
        _events = environment.Events;
        _lane = environment.Scheduler.Assign();
        _reserve = reserve;
    }

    /// <summary>Why client writes must be rejected, or null. Any thread.</summary>
    public StorageFailedException? Shortage => Volatile.Read(ref _shortage);

    /// <summary>The free bytes above the high watermark at the last check. The maximum if unknown. Any thread; it does not block.</summary>
    internal long SpareBytes { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); } = long.MaxValue;

    /// <summary>Half of the low watermark was left at the last check. The other half is for merges. Any thread.</summary>
    internal bool HasHeadroom => SpareBytes >= (_limits.LowBytes / 2) - _limits.HighBytes;

    /// <summary>What the reserve can still give to logs and merges (I2). Any thread.</summary>
    internal long ReserveLeft => Math.Max(0, ReserveHeld - (_limits.ReserveBytes / 4));

    /// <summary>Bytes of the reserve that are still held. Any thread.</summary>
    public long ReserveHeld
    {
        get
        {
            lock (_gate)
                return _reserve?.Length ?? 0;
        }
    }

    /// <summary>
    /// Measures free space and fills the reserve if there is room above the high watermark. A full or read-only folder gets no reserve.
    /// Blocks.
    /// </summary>
    public static SpaceGuard Open(string folder, SpaceLimits limits, StorageEnvironment environment)
    {
        IDataFile? reserve = null;
        try
        {
            var path = Path.Combine(folder, ReserveFileName);
            reserve = environment.Files.Open(path, environment.Files.FileExists(path) ? FileOpening.Write : FileOpening.Create);
        }
        catch (StorageFailedException)
        {
            // The measurement below reports any shortage.
        }

        var guard = new SpaceGuard(folder, limits, environment, reserve);
        guard.Measure(first: true);
        guard._lane.ScheduleAfter(guard, Interval);
        return guard;
    }

    /// <summary>
    /// Releases one step of the reserve after a write ran out of space. Returns true if the write can be retried now. Any thread.
    /// </summary>
    /// <param name="forState">Whether the write may use the part reserved for the node state file.</param>
    public bool TryRelease(bool forState)
    {
        lock (_gate)
        {
            NoteLow(0);
            var held = _reserve?.Length ?? 0;
            var step = Math.Max(1, _limits.ReserveBytes / Steps);
            if (_disposed || held == 0 || (!forState && held <= _limits.ReserveBytes / 4))
                return false;
            try
            {
                _reserve!.Truncate(Math.Max(0, held - step));
                // The freed blocks are not reusable until the truncation is synced.
                _reserve.Sync();
                return true;
            }
            catch (StorageFailedException)
            {
                return false;
            }
        }
    }

    /// <summary>Null if the file system does not tell. Any thread.</summary>
    internal long? FreeBytes()
    {
        try
        {
            return _files.FreeBytes(_folder);
        }
        catch (StorageFailedException)
        {
            return null;
        }
    }

    /// <summary>Whether a write of this size is likely to fit. Any thread.</summary>
    public bool HasSpaceFor(long bytes) => FreeBytes() is not { } free || free >= bytes;

    /// <summary>Like <see cref="HasSpaceFor"/>, but it takes what is missing from the reserve, if half of that is enough.</summary>
    internal bool TryMakeRoom(long bytes)
    {
        if (!HasSpaceFor(bytes - (ReserveLeft / 2)))
            return false;
        while (!HasSpaceFor(bytes))
        {
            if (!TryRelease(forState: false))
                return false;
        }

        return true;
    }

    /// <summary>Whether client writes would likely continue after a write of this size. Any thread.</summary>
    internal bool CanSpare(long bytes) => HasSpaceFor(bytes + _limits.LowBytes);

    void IStorageParticipant.WriteStep()
    {
        lock (_gate)
        {
            if (_disposed)
                return;
        }

        Measure(first: false);
        _lane.ScheduleAfter(this, Interval);
    }

    void IStorageParticipant.SyncStep()
    {
    }

    /// <summary>Stops monitoring. The reserve file remains.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_disposed)
                return;
            _disposed = true;
            _reserve?.Dispose();
        }
    }

    private void Measure(bool first)
    {
        lock (_gate)
        {
            if (_disposed)
                return;
            try
            {
                var free = _files.FreeBytes(_folder);
                var lacking = Math.Max(0, _limits.ReserveBytes - (_reserve?.Length ?? 0));
                SpareBytes = free - _limits.HighBytes;
                if (free < _limits.LowBytes)
                {
                    NoteLow(free);
                }
                else if ((_shortage is not null || first) && free >= _limits.HighBytes + lacking)
                {
                    if (lacking > 0)
                        _reserve?.Allocate(_limits.ReserveBytes);
                    if (_shortage is null)
                        return;
                    Volatile.Write(ref _shortage, null);
                    _events.SpaceRecovered(_folder, free);
                }
            }
            catch (StorageFailedException)
            {
                // Retried in a second. A write that runs out of space reports its own error.
            }
        }
    }

    private void NoteLow(long free)
    {
        if (_shortage is not null)
            return;
        Volatile.Write(ref _shortage, new StorageFailedException(StorageFailure.NoSpace, "keep space for", _folder));
        _events.SpaceLow(_folder, free);
    }
}
