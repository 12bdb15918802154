using Cluster.Storage.Errors;
using Cluster.Storage.Log.Reading;
using Cluster.Storage.Log.Segments;
using Cluster.Storage.Store;

namespace Cluster.Archive.Upload;

/// <summary>
/// The archiver's view of the committed log of a shard that this node leads. Invariant: nothing after <see cref="Committed"/> is archived,
/// because it could still be truncated and the archive is permanent. Any thread. Reads may block on the disk, and throw a
/// <see cref="StorageException"/> once the store is closed.
/// </summary>
internal sealed class ArchiveSource
{
    /// <summary>The replication slot that retains log until it is archived in whole segments.</summary>
    public const string SlotName = "archive";

    /// <summary>An idle shard writes at most this many time records between two tails.</summary>
    private const int QuietRecordsMax = 8;

    private const int SliceBytes = 1 << 20;

    private readonly ShardStore _store;

    /// <param name="store">The local replica.</param>
    /// <param name="term">The term of this leadership. Each term has its own source.</param>
    public ArchiveSource(ShardStore store, Term term) => (_store, Term) = (store, term);

    public int Shard => _store.Log.Shard;

    public Term Term { get; }

    public Lsn Committed => _store.CommitLsn;

    /// <summary>The newest rest that the shard has proven here, without its branch.</summary>
    internal Func<ArchiveRest?> Rest { get; init; } = static () => null;

    /// <summary>The end of the log, committed or not.</summary>
    internal Lsn Last => _store.LastLsn;

    /// <summary>The branch of the archive that this log continues. Set by the takeover, before any upload.</summary>
    internal int Branch { get; set; }

    /// <summary>The oldest record that is still here.</summary>
    public Lsn First => _store.FirstLsn;

    /// <summary>Whether the record after <paramref name="last"/> has been released or lost. False for a closed log.</summary>
    internal bool HasReleasedAfter(Lsn last) => (_store.Log.Segments is [var oldest, ..] && oldest.First > last.Next) || IsLost(last.Next);

    /// <summary>The end of the segment after that LSN if it can never be uploaded, because no replica has it intact.</summary>
    internal Lsn? LostThrough(Lsn after) => _store.Log.Segments switch
    {
        [var oldest, ..] when oldest.First > after.Next => oldest.First - 1,
        var all => Array.Find(all, segment => segment.Last > after) is { IsSealed: true, Checked.IsDamaged: true } next
            && next.Checked.Extents.All.Any(static extent => extent.Damage is { AllHaveAnswered: true }) ? next.Last : null,
    };

    /// <summary>The LSN after which the archive slot retains log; null if there is no valid slot.</summary>
    public Lsn? RetainedAfter => _store.ReplicationSlots.Committed.Find(SlotName) is { IsValid: true } slot ? slot.Restart - 1 : null;

    /// <summary>
    /// The LSN up to which any leader has archived whole segments, according to the slot; None if unknown. Survives damage to the archive.
    /// A new slot starts at the beginning of the retained log, so only progress past its creation record counts.
    /// </summary>
    public Lsn ArchivedOnce => _store.ReplicationSlots.Committed.Find(SlotName) is { } slot && slot.Confirmed.Flushed >= slot.Created
        ? slot.Confirmed.Flushed
        : Lsn.None;

    /// <summary>Whether this source still represents the current leadership.</summary>
    public bool Is(ShardStore other, Term otherTerm) => ReferenceEquals(_store, other) && Term == otherTerm;

    /// <summary>
    /// True once a record of this term is committed. This node then knows all records that earlier leaders committed and may have archived.
    /// </summary>
    public bool KnowsAllCommitted => PointAt(Committed) is { } point && point.Term >= Term;

    /// <summary>Returns null if the record is uncommitted, or if both it and its successor have been released.</summary>
    public LogPoint? PointAt(Lsn lsn)
    {
        if (lsn.IsNone)
            return First == Lsn.First ? default(LogPoint) : null;
        if (lsn > Committed)
            return null;
        if (_store.Log.Segments is [var oldest, ..] && oldest.First.Value == lsn.Value + 1)
            return new LogPoint(lsn, oldest.Header.DigestBefore, oldest.Header.TermBefore);
        if (_store.Log.LossAt(lsn)?.Rest is { } rest && rest.First == lsn.Next)
            return new LogPoint(lsn, rest.DigestBefore, _store.Manifest!.Timeline().TermAt(lsn));
        if (lsn < First || IsLost(lsn))
            return null;
        using var slice = Read(lsn - 1, 1);
        return slice is null ? null : new LogPoint(lsn, slice.Digest, slice.LastTerm);
    }

    /// <summary>A released record has left no digest here, but its term. False if either term is unknown.</summary>
    internal bool HadOtherTerm(Lsn lsn, Term other) => _store.Manifest is { } merged && lsn <= merged.MergedThrough
        && merged.Timeline().TermAt(lsn) is var own && own != Term.None && other != Term.None && own != other;

    /// <summary>
    /// Reads at least one record following <paramref name="after"/>, or returns null. The slice may include uncommitted records, so read
    /// <see cref="Committed"/> first and stop there.
    /// </summary>
    internal LogSlice? Read(Lsn after, int bytesMax)
    {
        var outcome = _store.Log.TryRead(after, bytesMax, out var slice);
        if (outcome == LogReadOutcome.NotInBuffer)
            outcome = _store.Log.ReadFromDisk(after, bytesMax, out slice);
        if (outcome == LogReadOutcome.Released)
            throw new LogReleasedException(after.Next, _store.Log.FirstAfter(after));
        return slice;
    }

    /// <summary>
    /// Copies committed records into a file in segment format and returns their side object metadata. The result equals that of a
    /// <see cref="RangeScan"/>, without a second read.
    /// </summary>
    /// <param name="target">Left open.</param>
    /// <param name="offset">The file's offset within the object.</param>
    /// <param name="from">The record before the first.</param>
    /// <param name="through">The last record to copy. Must be committed.</param>
    /// <param name="bytesMax">Copying stops early after the record that reaches this size.</param>
    /// <param name="stamp">Cluster, id and time of the file.</param>
    /// <param name="also">See <see cref="MarkCollector"/>.</param>
    /// <param name="end">The last record that was written.</param>
    internal ArchiveRange CopyTo(
        Stream target, long offset, LogPoint from, Lsn through, long bytesMax, in FileStamp stamp,
        IReadOnlySet<Lsn> also, out LogPoint end)
    {
        Invariant.Check(through > from.Lsn && through <= Committed, "only committed records leave a node");
        var header = new SegmentHeader(Shard, stamp.Id, from.Lsn.Next, from.Digest, from.Term, stamp.Cluster, stamp.CreatedAt);
        using var writer = new RecordFileWriter(target, header);
        var marks = new MarkCollector(new ArchiveMark(from.Lsn, from.Digest), also);
        var range = new RangeBuilder(header);
        while (writer.Last < through && writer.Bytes < bytesMax && (writer.Last == from.Lsn || !IsLost(writer.Last.Next)))
        {
            using var slice = Read(writer.Last, (int)Math.Min(SliceBytes, bytesMax))
                ?? throw new LogReleasedException(writer.Last.Next, First);
            for (var i = 0; i < slice.RangeCount; i++)
            {
                for (var rest = slice.Range(i); rest.Length > 0 && writer.Last < through;)
                {
                    var record = RecordView.FromTrusted(rest[..RecordView.LengthAt(rest)]);
                    writer.Append(record);
                    marks.Add(record.Lsn, writer.Digest);
                    range.Add(record);
                    rest = rest[record.Length..];
                }
            }
        }

        writer.Finish();
        end = new LogPoint(writer.Last, writer.Digest, writer.Term);
        return range.Build(end.Lsn, marks.Take(), offset, writer.Bytes) with { Branch = Branch, IsSteady = true };
    }

    /// <summary>
    /// Opens the oldest sealed segment with later records, if it is fully committed; otherwise null. The caller disposes it.
    /// </summary>
    internal SealedSource? OpenSealed(Lsn after)
    {
        if (_store.Log.AcquireSealed(after) is not { } segment)
            return null;
        if (segment.Last <= Committed)
            return new SealedSource(segment);
        segment.Release();
        return null;
    }

    /// <summary>Estimates the log bytes after this LSN, for status and limits. Its own segment is prorated by record count.</summary>
    public long BytesAfter(Lsn after)
    {
        double bytes = 0;
        foreach (var segment in _store.Log.Segments)
        {
            var (first, last) = (segment.First, segment.Last);
            if (last > after && last >= first)
                bytes += segment.WrittenBytes * Math.Min(1, (last - after) / (double)(last - first + 1));
        }

        return (long)bytes;
    }

    /// <summary>Whether one of these committed records writes the mark of a move.</summary>
    internal bool HasMark(Lsn after, Lsn through)
    {
        while (after < through)
        {
            using var slice = Read(after, SliceBytes) ?? throw new LogReleasedException(after.Next, First);
            for (var i = 0; i < slice.RangeCount; i++)
            {
                for (var rest = slice.Range(i); rest.Length > 0 && after < through; after = after.Next)
                {
                    var record = RecordView.FromTrusted(rest[..RecordView.LengthAt(rest)]);
                    if (ArchivedPhase.Of(record) is not null)
                        return true;
                    rest = rest[record.Length..];
                }
            }
        }

        return false;
    }

    /// <summary>The timestamp of the next record, in µs since 1970; null if it is not committed yet.</summary>
    public long? TimeAfter(Lsn after)
    {
        if (after >= Committed)
            return null;
        using var slice = Read(after, 1);
        return slice is null ? null : RecordView.FromTrusted(slice.Range(0)).Timestamp;
    }

    /// <summary>
    /// The timestamp (µs since 1970) of the next committed record that does more than mark time, or null. Skips only a few quiet records;
    /// after those, any record counts.
    /// </summary>
    public long? FirstChangeTimeAfter(Lsn after)
    {
        var committed = Committed;
        for (var quiet = 0; after < committed; quiet++, after = after.Next)
        {
            using var slice = Read(after, 1);
            if (slice is null)
                return null;
            var record = RecordView.FromTrusted(slice.Range(0));
            if (quiet == QuietRecordsMax || record.Kind is not (RecordKind.Time or RecordKind.ReplicationSlots))
                return record.Timestamp;
        }

        return null;
    }

    /// <summary>Reads the disk only for a record in a damaged range.</summary>
    private bool IsLost(Lsn record)
    {
        try
        {
            if (_store.Log.LossAt(record) is not null)
                Read(record - 1, 1)?.Dispose();
            return false;
        }
        catch (StorageException error)
        {
            // The upload meets any other error too, and reports it.
            return error is LogReleasedException;
        }
    }
}
