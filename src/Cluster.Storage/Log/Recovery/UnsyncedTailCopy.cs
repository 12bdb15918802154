using Cluster.Storage.Log.Folder;
using Cluster.Storage.Log.Truncation;

namespace Cluster.Storage.Log.Recovery;

/// <summary>
/// Rewrites records of unknown durability. After a failed sync the kernel may mark unwritten pages clean, so syncing the same file again
/// proves nothing. The failure may be unknown, because the process may have died before recording it. After every unclean shutdown on the
/// same boot, the records after the stored synced LSN are therefore copied to a new segment before they count as durable (S2).
/// The copy is written during the recovery scan, so the log is read once. The log files change only after the scan succeeds. On a full disk
/// the copy uses the reserve: a shard that cannot open could never free space by merging.
/// </summary>
internal sealed class UnsyncedTailCopy(ShardLogOptions options, Lsn synced, SegmentTable segments) : IDisposable
{
    public const string CopyName = "doubtful-copy.tmp";

    private readonly IFileLayer _files = options.Environment.Files;

    /// <summary>
    /// A segment is created only after its predecessor is synced (S1). That holds even if the state file was rebuilt and has no synced LSN,
    /// so the copy never exceeds one segment.
    /// </summary>
    private readonly Lsn _synced = SegmentListing.Read(options.Environment.Files, options.Folder) is [.., var newest]
        ? Lsn.Max(synced, newest.First - 1)
        : synced;

    private Lsn _shortened;
    private long _shortenedLength;
    private bool _finished;

    /// <summary>The new segment for the records after the synced LSN; null until there is such a record.</summary>
    public Segment? Segment { get; private set; }

    private string CopyPath => Path.Combine(options.Folder, CopyName);

    /// <summary>Whether the batch extends past the synced LSN and must be copied.</summary>
    public bool Wants(in BatchHeader header) => header.Last > _synced;

    /// <summary>Copies the next batch and returns its offset in the copy.</summary>
    public long Add(Segment source, long sourceOffset, in BatchHeader header, ReadOnlySpan<byte> batch, ulong digestBefore, Term termBefore)
    {
        if (Segment is null)
            Begin(source, sourceOffset, header.First, digestBefore, termBefore);
        var target = Segment!;
        var bytes = batch.ToArray();
        (header with { SegmentId = target.Header.SegmentId, SyncedThrough = Lsn.Min(header.SyncedThrough, _synced) }).Write(bytes);
        var offset = target.WrittenBytes;
        options.Environment.WithReserve(forState: false, () => target.File!.Write(offset, bytes));
        target.Written(header.First, header.Last, offset, bytes, digestBefore);
        return offset;
    }

    /// <summary>Replaces the original records with the copy. If this is interrupted, the next open completes it.</summary>
    public void Finish(ShardStateFile state)
    {
        if (Segment is not { } copy)
            return;
        copy.File!.Sync();
        _files.SyncFolder(options.Folder);
        options.Environment.CrashPoints.Reached("doubtful.copied");
        var intent = new TruncationIntent
        {
            Keep = copy.First - 1,
            Shortened = _shortened,
            Length = _shortenedLength,
            HeaderOffset = 0,
            Header = [],
            Replacement = CopyName,
        };
        // From here on an intent may refer to the copy, even if saving it fails. Only a recovery that finds no intent may delete the copy.
        _finished = true;
        options.Environment.WithReserve(forState: true, () => intent.Save(_files, options.Folder, options.Environment.CrashPoints));
        intent.Apply(_files, options.Folder, state, options.Environment.CrashPoints);
        if (segments.Newest is { } kept && kept.First == _shortened)
        {
            kept.Path = Path.Combine(options.Folder, new SegmentName(kept.First, kept.Last).ToString());
            kept.IsSealed = true;
        }

        copy.Path = Path.Combine(options.Folder, new SegmentName(copy.First, Lsn.None).ToString());
        segments.Add(copy);
        options.Environment.Events.UnsyncedRecordsCopied(options.Shard, copy.First, copy.Last);
    }

    /// <summary>Deletes an unfinished copy, which means that recovery failed.</summary>
    public void Dispose()
    {
        if (Segment is null || _finished)
            return;
        Segment.Release();
        try
        {
            _files.Delete(CopyPath);
        }
        catch (StorageFailedException)
        {
            // The next open deletes it.
        }
    }

    private void Begin(Segment source, long sourceOffset, Lsn first, ulong digestBefore, Term termBefore)
    {
        if (first > source.First)
        {
            _shortened = source.First;
            _shortenedLength = sourceOffset;
        }

        var header = source.Header.WithStart(options.Environment.RandomId(), first, digestBefore, termBefore);
        var file = _files.Open(CopyPath, FileOpening.Replace);
        Segment = new Segment(segments.NextNumber(), header, options.Damage);
        Segment.Attach(file, CopyPath);
        var bytes = new byte[SegmentHeader.Bytes];
        header.Write(bytes);
        options.Environment.WithReserve(forState: false, () => file.Write(0, bytes));
    }
}
