using Cluster.Archive.Layout;
using Cluster.Archive.Upload;
using Cluster.Commands.SortedSets;

namespace Cluster.Actors.Archive;

/// <summary>
/// Schedules archive snapshots one at a time, because each pins files and uses the full bandwidth. A failed snapshot is retried after a
/// pause, during which other shards proceed. Pure; not thread-safe.
/// </summary>
/// <param name="interval">The time between a shard's snapshots. Zero disables periodic snapshots.</param>
internal sealed class SnapshotQueue(TimeSpan interval)
{
    private const long PauseMicros = 60_000_000;

    private readonly SortedSet<int> _due = [];
    private readonly Dictionary<int, long> _pausedUntil = [];
    private readonly SortedDictionary<int, string> _failures = [];
    private int? _running;
    private int? _justEnded;

    /// <summary>One line for each shard whose last snapshot has failed.</summary>
    public IEnumerable<string> Failures => _failures.Select(static item => $"a snapshot of {ArchiveNames.Shard(item.Key)}: {item.Value}");

    /// <param name="shards">The archive status of each shard.</param>
    /// <param name="all">Requests a snapshot of every shard, newer than any in progress.</param>
    /// <param name="time">µs since 1970.</param>
    /// <param name="orderedAt">The cluster's last order, which an earlier leader may have left undone.</param>
    public void Plan(IReadOnlyList<ShardArchiveStatus> shards, bool all, long time, long? orderedAt = null)
    {
        foreach (var shard in shards)
        {
            bool isArchiving = shard.State == ShardArchiveState.Archiving;

            // A snapshot that is dated in the future must not put off the next one until then.
            bool isAged = interval > TimeSpan.Zero && Math.Abs(time - shard.NewestSnapshot) > (long)interval.TotalMicroseconds;
            bool isUnfit = shard.HasOtherRecipients || shard.IsSpoiled;
            bool isOld = isArchiving && (isAged || isUnfit || (shard.NewestSnapshot < orderedAt && orderedAt <= time));

            // The status may have been taken before the last snapshot was stored.
            bool isKnown = shard.Shard != _running && shard.Shard != _justEnded;
            if ((all && isArchiving) || (isKnown && (isOld || shard.State == ShardArchiveState.NeedsSnapshot))) _due.Add(shard.Shard);
        }

        _justEnded = null;
    }

    /// <summary>Returns the shard to snapshot now, or null. The caller must call <see cref="Ended"/>.</summary>
    /// <param name="now">Monotonic µs.</param>
    /// <param name="isReady">Whether a shard's archive slot is ready.</param>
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

    public void Ended(string? failure, long now)
    {
        if (_running is not { } shard) return;
        (_running, _justEnded) = (null, shard);
        if (failure is not null)
        {
            _failures[shard] = failure;
            _due.Add(shard);
            _pausedUntil[shard] = now + PauseMicros;
        }
        else
        {
            _failures.Remove(shard);
            _pausedUntil.Remove(shard);
        }
    }

    /// <summary>Called when this node no longer leads the shard.</summary>
    public void Forget(int shard)
    {
        _due.Remove(shard);
        _failures.Remove(shard);
        _pausedUntil.Remove(shard);
    }
}
