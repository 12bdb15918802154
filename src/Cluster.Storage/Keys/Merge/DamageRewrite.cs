using Cluster.Storage.Integrity;
using Cluster.Storage.Log;
using Cluster.Storage.Slots;
using Cluster.Storage.State;

namespace Cluster.Storage.Keys.Merge;

/// <summary>
/// Plans the merge that replaces files with damage that no replica can mend, once its live values are salvaged. Such a merge cannot read
/// the damaged extents, so it makes up for what else they may have held. Invariants:
/// I1 Deletes and flushes: it takes all older data files, whose dead values would otherwise come back.
/// I2 Sessions, slots, terms and control records: it continues from the store's committed state at a later record.
/// I3 Slots cannot pass records that no replica has. They get <see cref="Grace"/> to read what they can, and then retain that segment no
///   longer: a replica resyncs, a consumer learns that its records are released, and the archive records a gap.
/// I4 That releases the intact segments before it too. So it waits until their readers have passed them, unless a replica is held up.
/// I5 Others may lack only the start of the extent, and have all that slots need. So a leader hands over after <see cref="Stall"/>.
/// I6 While another replica has all that, slots get <see cref="Hold"/> instead, from when they come to that segment. It is limited, because
///   that replica may be unable to lead or to read them. It does not apply if a replica is held up: a majority may depend on its resync.
/// </summary>
internal sealed class DamageRewrite(ShardLogOptions options, ShardLog log, KeyState state)
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(10), Stall = TimeSpan.FromSeconds(2), Hold = TimeSpan.FromMinutes(5);

    private volatile ShardManifest? _committed;
    private (Segment? Segment, long At) _blocking, _passing;
    private long _slotFloorMin;
    private long _explained;

    /// <summary>The log below this LSN should be released, even if a replica without a slot still asks for it.</summary>
    public Lsn Floor => NewestSegment() is { } segment ? Lsn.Min(segment.Last.Next, Lsn.Min(state.CommitLsn, log.FlushedLsn)) : Lsn.None;

    /// <summary>The first record that slots retain (I3).</summary>
    public Lsn SlotFloor => Lsn.Max(state.Slots.Floor, new Lsn(Volatile.Read(ref _slotFloorMin)));

    /// <summary>The end of the newest damaged segment, if slots retain it.</summary>
    public Lsn? Retained => NewestSegment() is { IsSealed: true } segment && segment.Last >= SlotFloor ? segment.Last : null;

    private Lsn Merged => state.Manifest?.MergedThrough ?? Lsn.None;

    /// <summary>Returns true while the log needs another record: only sealed segments are merged and released. Owner only.</summary>
    public bool Prepare()
    {
        PassBlockedSlots();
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

    private void PassBlockedSlots()
    {
        var time = options.Environment.Time;
        var segment = Newest(range => range.Extent.Last <= Merged);
        if (segment != _blocking.Segment || !(segment?.Last >= state.Slots.Floor))
            _blocking = (segment, time.GetTimestamp());
        var waited = time.GetElapsedTime(_blocking.At);
        foreach (var range in options.Damage.Ranges.Where(IsHeldElsewhere))
            range.HeldSince ??= time.GetTimestamp();
        var isHeld = Newest(IsHeld) is not null;
        options.Damage.HoldsUpSlots = waited >= Stall && (waited < Grace || isHeld);
        if (waited >= Grace)
        {
            foreach (var range in options.Damage.Ranges.Where(range => range.IsDispensable && range.Extent.Last <= Merged))
                range.IsPassed = true;
        }

        segment = Newest(range =>
            range.AllHaveAnswered && range.Extent.Last >= state.Slots.Floor && range.Extent.Last <= Merged && MayPass(range)
            && !IsHeld(range));
        if (segment != _passing.Segment)
            _passing = (segment, time.GetTimestamp());
        else if (segment is not null && time.GetElapsedTime(_passing.At) >= Grace)
            Volatile.Write(ref _slotFloorMin, segment.Last.Next.Value);
    }

    /// <summary>I6.</summary>
    private bool IsHeld(DamagedRange range) =>
        IsHeldElsewhere(range) && range.HeldSince is { } since && options.Environment.Time.GetElapsedTime(since) < Hold;

    /// <summary>Slots have come to its segment, and another replica has what they need of it.</summary>
    private bool IsHeldElsewhere(DamagedRange range) =>
        range.IsDispensable && range.Extent.Last <= Merged && range.Extent.Last >= state.Slots.Floor
        && range.HeldFrom <= Lsn.Max(range.Extent.First, state.Slots.Floor) && MayPass(range) && !HoldsUpReplica(range);

    /// <summary>I4.</summary>
    private bool MayPass(DamagedRange range) =>
        state.Slots.Floor >= Array.Find(log.Segments, segment => segment.Checked == range.File)?.First || HoldsUpReplica(range);

    private bool HoldsUpReplica(DamagedRange range) => state.Slots.Committed.Slots.Any(slot =>
        slot is { IsValid: true, Kind: ReplicationSlotKind.Replica } && slot.Restart <= range.Extent.Last);

    /// <summary>Records that a slot still needs are on the other replicas too, so it is worth waiting for all their answers.</summary>
    private Segment? NewestSegment() =>
        options.Damage.Ranges.Count > 0 ? Newest(range => range.Extent.First < state.Slots.Floor || range.AllHaveAnswered) : null;

    private Segment? Newest(Func<DamagedRange, bool> condition) => Array.FindLast(log.Segments, segment =>
        options.Damage.Ranges.Any(range => range.File == segment.Checked && range.IsDispensable && condition(range)));
}
