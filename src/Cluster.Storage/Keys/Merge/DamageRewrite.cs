using Cluster.Storage.Log;
using Cluster.Storage.State;

namespace Cluster.Storage.Keys.Merge;

/// <summary>
/// Plans the merge that replaces files with damage that no replica can mend, once its live values are salvaged. Such a merge cannot read
/// the damaged extents, so it makes up for what else they may have held. Invariants:
/// I1 Deletes and flushes: it takes all older data files, whose dead values would otherwise come back.
/// I2 Sessions, slots, terms and control records: it continues from the store's committed state at a later record.
/// The merged segment stays for as long as slots retain it (S10), and is read around its damage (S31, S32).
/// </summary>
internal sealed class DamageRewrite(ShardLogOptions options, ShardLog log, KeyState state)
{
    private volatile ShardManifest? _committed;
    private long _explained;

    /// <summary>The log below this LSN should be released, even if a replica without a slot still asks for it.</summary>
    public Lsn Floor => NewestSegment() is { } segment ? Lsn.Min(segment.Last.Next, Lsn.Min(state.CommitLsn, log.FlushedLsn)) : Lsn.None;

    /// <summary>The end of the newest damaged segment, if slots retain it.</summary>
    public Lsn? Retained => NewestSegment() is { IsSealed: true } segment && segment.Last >= state.Slots.Floor ? segment.Last : null;

    private Lsn Merged => state.Manifest?.MergedThrough ?? Lsn.None;

    /// <summary>Returns true while the log needs another record: only sealed segments are merged and released. Owner only.</summary>
    public bool Prepare()
    {
        foreach (var range in options.Damage.Ranges.Where(static range => range.Extent.Kind == ExtentKind.Batches))
            range.EndsLog = range.IsDispensable && range.AllHaveAnswered && range.Extent.Last <= Merged;
        if (NewestSegment() is not { } damaged)
        {
            _committed = null;
            return false;
        }

        if (damaged.Last > Merged && !Covers(_committed, damaged) && damaged.IsSealed && state.CommitLsn > damaged.Last)
            _committed = MergedState.Of(state, log.Terms).ToManifest(options) with { MergedThrough = state.CommitLsn };
        if (log.SealedThrough > damaged.Last && !(log.SealedThrough < _committed?.MergedThrough))
            return false;
        log.EndSegment();
        return true;
    }

    /// <summary>Null if there is no such damage, or if the merge has to wait.</summary>
    /// <param name="limit">The last record that is committed and synced.</param>
    public MergePlan? Plan(Lsn limit)
    {
        if (options.Damage.Ranges.Count == 0)
            return null;
        var (live, committed, merged) = (state.DataFiles.Current, _committed, Merged);
        if (NewestSegment() is { } damaged && damaged.Last > merged && Covers(committed, damaged))
        {
            var segments = Array.FindAll(log.Segments, segment => segment.First > merged && segment.First <= committed!.MergedThrough);
            if (segments[^1].IsSealed && segments[^1].Last <= limit && Of(0, live.Length, segments) is { } whole)
                return whole;
        }

        return live.Select((file, i) => file.Checked.IsDamaged ? Of(file.Tombstones > 0 ? 0 : i, i + 1, []) : null)
            .FirstOrDefault(static plan => plan is not null);

        MergePlan? Of(int start, int end, Segment[] segments)
        {
            var usage = state.Directory.Usage!;
            var plan = new MergePlan
            {
                Live = live,
                Start = start,
                Count = end - start,
                Segments = segments,
                LiveBytes = (long)(live[start..end].Sum(file => file.Info.Bytes * usage.LiveShare(file.Number))
                    + segments.Sum(segment => (double)usage.LiveBytes(segment))),
                State = segments.Length > 0 ? committed : null,
            };
            plan.Skipped = [.. options.Damage.Ranges.Where(range => plan.Inputs.Contains(range.File))];
            return plan.Skipped.All(range => range.IsDispensable && !(range.Extent.Last >= plan.State?.MergedThrough)) ? plan : null;
        }
    }

    /// <summary>Looks for the damage behind a failed read of these files. Returns whether there is any.</summary>
    public bool Explains(StorageException error, IEnumerable<CheckedFile> files)
    {
        if (error.Notice is { } notice)
        {
            // More has been damaged since the salvage.
            notice.Range?.IsSalvaged = false;
            return true;
        }

        try
        {
            return error switch
            {
                WalCorruptException corrupt => files.Any(file => Is(file, corrupt.Path) && file.Suspect(corrupt.Offset)),
                StorageFailedException { Failure: StorageFailure.Io, Operation: "read" } failed =>
                    files.Any(file => Is(file, failed.Path) && !file.Extents.All.All(file.Verify)),
                _ => false,
            } || options.Damage.Found != _explained;
        }
        catch (StorageFailedException obstacle)
        {
            return obstacle.IsTransient;
        }
        finally
        {
            // Damage that others have found meanwhile may have been the cause, and be repaired already.
            _explained = options.Damage.Found;
        }

        static bool Is(CheckedFile file, string path) => file.Path == path || file.File!.Path == path;
    }

    private static bool Covers(ShardManifest? committed, Segment segment) => committed?.MergedThrough > segment.Last;

    /// <summary>Records that a slot still needs are on the other replicas too, so it is worth waiting for all their answers.</summary>
    private Segment? NewestSegment() => options.Damage.Ranges.Count == 0 ? null : Array.FindLast(log.Segments, segment =>
        options.Damage.Ranges.Any(range =>
            range.File == segment.Checked && range.IsDispensable && (range.Extent.First < state.Slots.Floor || range.AllHaveAnswered)));
}
