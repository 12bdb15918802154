using Cluster.Storage.Archive.Upload;

namespace Cluster.Actors.Archive;

/// <summary>
/// Which shards a snapshot is to be archived of: one at a time, for each holds files that its shard would give up, and has the line to itself. One that fails is made anew after a pause, in which the others have their
/// turn. Pure; one owner.
/// </summary>
/// <param name="interval">Between two snapshots of a shard; zero: none is made for its age.</param>
internal sealed class SnapshotQueue(TimeSpan interval)
{
    private const long PauseMicros = 60_000_000;

    private readonly SortedSet<int> _due = [];
    private readonly Dictionary<int, long> _pausedUntil = [];
    private int? _running;
    private int? _justEnded;

    /// <param name="shards">As they are archived.</param>
    /// <param name="all">Somebody wants one of every shard, newer than any that is under way.</param>
    /// <param name="time">µs since 1970.</param>
    public void Plan(IReadOnlyList<ShardArchiveStatus> shards, bool all, long time)
    {
        foreach (var shard in shards)
        {
            bool isArchiving = shard.State == ShardArchiveState.Archiving;

            // A snapshot that is dated in the future must not put off the next one until then.
            bool isAged = interval > TimeSpan.Zero && Math.Abs(time - shard.NewestSnapshot) > (long)interval.TotalMicroseconds;
            bool isOld = isArchiving && (isAged || shard.HasOtherRecipients);

            // The status may have been taken before the last snapshot was stored.
            bool isKnown = shard.Shard != _running && shard.Shard != _justEnded;
            if ((all && isArchiving) || (isKnown && (isOld || shard.State == ShardArchiveState.NeedsSnapshot))) _due.Add(shard.Shard);
        }

        _justEnded = null;
    }

    /// <summary>The shard whose snapshot begins now, until <see cref="Ended"/>; null: none.</summary>
    /// <param name="now">Monotonic µs.</param>
    /// <param name="isReady">Whether its log is held for the archive.</param>
    public int? Begin(long now, Func<int, bool> isReady)
    {
        if (_running is not null) return null;
        foreach (int shard in _due)
        {
            if (_pausedUntil.GetValueOrDefault(shard, long.MinValue) > now || !isReady(shard)) continue;
            _due.Remove(shard);
            return _running = shard;
        }

        return null;
    }

    public void Ended(bool failed, long now)
    {
        if (_running is not { } shard) return;
        (_running, _justEnded) = (null, shard);
        if (failed)
        {
            _due.Add(shard);
            _pausedUntil[shard] = now + PauseMicros;
        }
        else
        {
            _pausedUntil.Remove(shard);
        }
    }

    /// <summary>It is not led here any more.</summary>
    public void Forget(int shard)
    {
        _due.Remove(shard);
        _pausedUntil.Remove(shard);
    }
}
