using Cluster.Storage.State;

namespace Cluster.Storage;

/// <summary>Garbage collection: merging and log retention.</summary>
public sealed partial class ShardStore
{
    // A commit must stay cheap: about 50 µs of work with a cold directory.
    private const int RelocationsPerCommit = 256;
    private const int RelocationsPerCall = 2048;

    /// <summary>Describes the merged prefix of the log; null if nothing has been merged. Any thread.</summary>
    public ShardManifest? Manifest => _state.Manifest;

    /// <summary>
    /// Retains the records from <paramref name="floor"/> on for replicas, replication slots and the archive (S10). Earlier records may be
    /// merged once they are committed and flushed; their segments are then unlinked. Nothing is merged before the first call. The floor may
    /// decrease, but released records do not come back: see <see cref="FirstLsn"/>. Any thread.
    /// </summary>
    public void ReleaseBelow(Lsn floor) => _merge?.SetFloor(floor);

    /// <summary>
    /// The first LSN of the newest segments that fit in <paramref name="bytes"/>. Always covers the newest segment. Any thread.
    /// </summary>
    public Lsn FirstWithin(long bytes)
    {
        var segments = Log.Segments;
        var first = LastLsn.Next;
        for (var i = segments.Length - 1; i >= 0 && (i == segments.Length - 1 || segments[i].WrittenBytes <= bytes); i--)
        {
            first = segments[i].First;
            bytes -= segments[i].WrittenBytes;
        }

        return first;
    }

    /// <summary>Any thread. The cost is linear in the number of files.</summary>
    public MergeStatus MergeStatus => _merge?.Status() ?? default;

    /// <summary>Only a new segment lets a merge free the garbage at the end of the log, and space is short or the log rests.</summary>
    internal bool NeedsNewSegment => !_truncating && Log.Stall is null && _merge?.HasGarbageAtEnd == true;

    /// <summary>The end of the newest damaged segment, if slots retain it.</summary>
    internal Lsn? RetainedDamage => _merge?.RetainedDamage;

    /// <summary>
    /// Call it now and then while files are damaged. It hastens the scrub, and the merge that replaces what cannot be mended. Returns true
    /// if that merge waits for the log's next record, which an idle leader must then append. Owner only.
    /// </summary>
    public bool TendDamage()
    {
        _scrubber?.Hasten();
        return !_truncating && _merge?.PrepareRewrite() == true;
    }
}
