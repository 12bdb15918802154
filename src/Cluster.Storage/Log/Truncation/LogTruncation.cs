using System.Buffers.Binary;
using Cluster.Storage.Log.Reading;
using Cluster.Storage.Log.Writing;

namespace Cluster.Storage.Log.Truncation;

/// <summary>
/// Truncates the log (S9). Runs on the log's lane once all earlier records are synced. Saves the tail, saves the intent, changes the files,
/// and finally updates the in-memory state.
/// <see cref="Run"/> may be retried after a transient error: the log is unchanged until the intent is durable, and applying the intent is
/// idempotent. A tail that does not fit or cannot be read is not saved, since its records were never committed.
/// </summary>
internal sealed class LogTruncation(ShardLogOptions options, SegmentTable segments, LogReader reader, LogWriter writer, Lsn keep, Lsn last)
{
    private const int TailBatchBytes = 1 << 20;

    /// <summary>The largest tail that may be saved using the space reserve.</summary>
    private const int TailReserveBytes = 64 << 10;

    private readonly StorageEnvironment _environment = options.Environment;
    private bool _tailSettled;
    private string? _tail;
    private string _unsavedBecause = "";
    private TruncationIntent? _intent;
    private ulong _digest;

    /// <summary>
    /// The timestamp of the last kept record, set by <see cref="Run"/>; null if that record has been released. Needed because the next
    /// leader's records may be older than the truncated ones.
    /// </summary>
    public long? Timestamp { get; private set; }

    /// <summary>Returns the rolling digest after the last kept record. Call it again if it throws a transient error.</summary>
    public ulong Run()
    {
        if (_intent is null)
        {
            _digest = DigestAt(keep, out var term);
            if (!_tailSettled)
                SettleTail(term);
            _environment.CrashPoints.Reached("cut.tail-saved");
            writer.LowerSynced(keep);
            var intent = Plan(keep, _digest);
            // Like a vote, this must not fail on a full disk, so it may use the last part of the reserve.
            _environment.WithReserve(forState: true, () => intent.Save(_environment.Files, options.Folder, _environment.CrashPoints));
            _intent = intent;
        }

        foreach (var later in segments.Current.Where(segment => segment.First > keep))
            later.Checked.Retire();
        if (Array.Find(segments.Current, segment => segment.First == _intent.Shortened) is { } shortened)
            shortened.Checked.Truncate(_intent.Length, keep, _digest, Apply);
        else
            Apply();
        Adopt(keep, _intent);
        if (_tail is not null)
            _environment.Events.SuffixTruncated(options.Shard, keep, last, _tail);
        else
            _environment.Events.SuffixTruncatedUnsaved(options.Shard, options.Folder, keep, last, _unsavedBecause);
        return _digest;
    }

    private void Apply() => _intent!.Apply(_environment.Files, options.Folder, writer.State, _environment.CrashPoints);

    private void SettleTail(Term term)
    {
        var path = Path.Combine(
            options.Folder, FormattableString.Invariant($"cut-{keep.Value + 1:x16}-{last.Value:x16}-{_environment.RandomId():x16}.tail"));
        try
        {
            SaveTail(path, term);
            _tail = path;
        }
        catch (Exception error)
            when (error is WalCorruptException or StorageFailedException { IsTransient: true }
                or StorageFailedException { Operation: "read" })
        {
            _unsavedBecause = error.Message;
            DeleteUnfinished(path);
        }

        _tailSettled = true;
    }

    private void DeleteUnfinished(string path)
    {
        try
        {
            _environment.Files.Delete(path);
        }
        catch (StorageFailedException)
        {
            // The leftover file is never read. `cluster verify` lists it.
        }
    }

    private ulong DigestAt(Lsn keep, out Term term)
    {
        var oldest = segments.Current[0];
        if (keep < oldest.First)
        {
            term = oldest.Header.TermBefore;
            return oldest.Header.DigestBefore;
        }

        using var slice = reader.ReadDisk(keep, 1);
        Invariant.Check(slice is not null && slice.Last == keep, "the last kept record is readable");
        term = slice.LastTerm;
        Timestamp = BinaryPrimitives.ReadInt64LittleEndian(slice.Range(0)[RecordFormat.TimestampOffset..]);
        return slice.Digest;
    }

    /// <summary>Saves the tail in segment format, so that the segment tools can read it.</summary>
    private void SaveTail(string path, Term term)
    {
        using var file = _environment.Files.Open(path, FileOpening.Create);
        var id = _environment.RandomId();
        var header = new byte[SegmentHeader.Bytes];
        segments.Current[0].Header.WithStart(id, keep.Next, _digest, term).Write(header);
        WriteTail(file, 0, header);
        long end = SegmentHeader.Bytes;
        for (var next = keep.Next; next <= last;)
        {
            using var slice = reader.ReadDisk(next, TailBatchBytes);
            Invariant.Check(slice is not null, "the records to truncate are readable");
            var batch = new byte[BatchHeader.Bytes + slice.Length];
            slice.CopyTo(batch.AsSpan(BatchHeader.Bytes));
            new BatchHeader
            {
                Length = batch.Length,
                SegmentId = id,
                First = slice.First,
                Count = (int)(slice.Last - slice.First) + 1,
                Commit = Lsn.Min(writer.Commit, keep),
                SyncedThrough = keep,
                Digest = slice.Digest,
            }.Write(batch);
            WriteTail(file, end, batch);
            end += batch.Length;
            next = slice.Last.Next;
        }

        file.Sync();
        _environment.Files.SyncFolder(options.Folder);
    }

    private void WriteTail(IDataFile file, long offset, byte[] bytes)
    {
        while (true)
        {
            try
            {
                file.Write(offset, bytes);
                return;
            }
            catch (StorageFailedException error) when (error.Failure == StorageFailure.NoSpace && offset + bytes.Length <= TailReserveBytes
                && _environment.Space?.TryRelease(forState: false) == true)
            {
                // Retry with the freed space.
            }
        }
    }

    private TruncationIntent Plan(Lsn keep, ulong digest)
    {
        var none = new TruncationIntent { Keep = keep, Shortened = Lsn.None, Length = 0, HeaderOffset = 0, Header = [] };
        var segment = segments.Current.LastOrDefault(candidate => candidate.First <= keep);
        if (segment is null || (segment.IsSealed && segment.Last == keep))
            return none;

        var entry = segment.Seek(keep);
        var offset = entry.Offset;
        var start = new byte[BatchHeader.Bytes];
        while (true)
        {
            segment.Checked.TryRead(offset, start);
            Invariant.Check(BatchHeader.TryRead(start, out var header), "the batch to truncate is readable");
            if (header.Last < keep)
            {
                offset += header.Length;
                continue;
            }

            var whole = none with { Shortened = segment.First, Length = offset + header.Length };
            return header.Last == keep ? whole : Shorten(whole, segment, offset, header, keep, digest);
        }
    }

    private static TruncationIntent Shorten(
        TruncationIntent whole, Segment segment, long offset, BatchHeader header, Lsn keep, ulong digest)
    {
        var batch = new byte[header.Length];
        segment.Checked.TryRead(offset, batch);
        Invariant.Check(BatchHeader.HasValidChecksum(batch), "the batch to truncate is valid");
        var kept = header.ShortenedTo(keep, batch) with { Digest = digest };
        kept.Write(batch);
        return whole with { Length = offset + kept.Length, HeaderOffset = offset, Header = batch[..BatchHeader.Bytes] };
    }

    private void Adopt(Lsn keep, TruncationIntent intent)
    {
        var current = segments.Current;
        // Remove the newest first, so that the log never appears to start later than it does.
        for (var i = current.Length - 1; i >= 0; i--)
        {
            var segment = current[i];
            if (segment.First > keep)
            {
                segments.Remove(segment);
            }
            else if (segment.First == intent.Shortened)
            {
                segment.TruncateTo(keep, intent.Length);
                segment.Path = Path.Combine(options.Folder, new SegmentName(segment.First, keep).ToString());
                segment.IsSealed = true;
            }
        }

        writer.NoteSealed(segments.Newest is { IsSealed: true } newest ? newest.Last : Lsn.None);
        writer.SegmentWriter.Forget();
        writer.ResetTo(keep);
    }
}
