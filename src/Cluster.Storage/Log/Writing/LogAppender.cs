using System.Buffers.Binary;
using Cluster.Platform.Checksums;
using Cluster.Storage.Log.Buffers;

namespace Cluster.Storage.Log.Writing;

/// <summary>
/// The owner's side of a log: lays out records in memory exactly as they will be in the file. Owner only.
/// Invariants:
/// I1 A batch lies within one chunk, and a chunk within one segment.
/// I2 A record is published only when it is complete. The digest and the LSN advance with it.
/// I3 Terms never decrease. Timestamps decrease only at a clock record.
/// </summary>
internal sealed unsafe class LogAppender(
    ShardLogOptions options, SegmentTable segments, WalBuffer buffer, BatchQueue queue, Func<Lsn> flushed)
{
    private readonly long _largestKept = Math.Max(options.BufferBytes, NativeBlock.LargestPooledBytes);
    private WalChunk? _chunk;
    private WalBatch? _batch;
    private Segment? _segment;
    private long _segmentEnd;
    private int _recordStart = -1;
    private bool _segmentEnds;
    private long _appended;
    private int _nextChunkBytes = NativeBlock.SmallestBytes;

    public Lsn LastLsn { get; private set; }

    /// <summary>The last LSN, for readers on other threads.</summary>
    public Lsn Appended => new(Volatile.Read(ref _appended));

    public Term LastTerm { get; private set; }

    public long LastTimestamp { get; private set; }

    public ulong Digest { get; private set; }

    public TermTable Terms { get; private set; } = new();

    /// <summary>Bytes appended since the log was opened. Subtracting the writer's count gives the unflushed bytes.</summary>
    public long LaidOutBytes { get; private set; }

    /// <summary>Resumes after recovery or truncation. If <paramref name="segment"/> is null, the next record starts a new one.</summary>
    public void ContinueFrom(Lsn last, Term lastTerm, long lastTimestamp, ulong digest, TermTable terms, Segment? segment)
    {
        _chunk = null;
        _batch = null;
        _segment = segment;
        _segmentEnd = segment?.WrittenBytes ?? 0;
        _segmentEnds = false;
        LastLsn = last;
        LastTerm = lastTerm;
        LastTimestamp = lastTimestamp;
        Digest = digest;
        Terms = terms;
        Volatile.Write(ref _appended, last.Value);
    }

    /// <summary>Writes the header and the stamp of a record, and returns the space for its payload.</summary>
    public Span<byte> Begin(RecordKind kind, Term term, long timestamp, int payloadLength, scoped ReadOnlySpan<byte> stamp)
    {
        var length = RecordFormat.HeaderBytes + stamp.Length + payloadLength;
        Invariant.Check(_recordStart < 0, "one record at a time");
        Invariant.Check(term >= LastTerm && term > Term.None, "terms never decrease");
        if (payloadLength < 0 || length > RecordFormat.RecordBytesMax)
            throw new InvalidRecordException(LastLsn.Next,
                $"its size of {length} bytes exceeds the limit of {RecordFormat.RecordBytesMax}");

        var record = Reserve(length);
        BinaryPrimitives.WriteInt32LittleEndian(record, length);
        record[RecordFormat.KindOffset] = (byte)kind;
        record[RecordFormat.FlagsOffset] = stamp.IsEmpty ? (byte)0 : RecordFormat.StampFlag;
        BinaryPrimitives.WriteUInt16LittleEndian(record[RecordFormat.StampLengthOffset..], (ushort)stamp.Length);
        BinaryPrimitives.WriteInt64LittleEndian(record[RecordFormat.LsnOffset..], LastLsn.Value + 1);
        BinaryPrimitives.WriteInt64LittleEndian(record[RecordFormat.TermOffset..], term.Value);
        if (kind != RecordKind.Clock)
            timestamp = Math.Max(timestamp, LastTimestamp);
        BinaryPrimitives.WriteInt64LittleEndian(record[RecordFormat.TimestampOffset..], timestamp);
        stamp.CopyTo(record[RecordFormat.HeaderBytes..]);
        return record[(RecordFormat.HeaderBytes + stamp.Length)..];
    }

    public Lsn Commit(out RecordLocation location)
    {
        Invariant.Check(_recordStart >= 0, "no record was begun");
        var length = BinaryPrimitives.ReadInt32LittleEndian(_chunk!.Span(_recordStart, 4));
        location = Publish(length);
        return LastLsn;
    }

    public void Abandon() => _recordStart = -1;

    /// <summary>When the active segment was started, in µs since 1970; null if it has no record yet.</summary>
    public long? SegmentBegunAt =>
        _segment is not null && !_segmentEnds && _segmentEnd > SegmentHeader.Bytes ? _segment.Header.CreatedAt : null;

    /// <summary>Makes the next record start a new segment. An empty segment stays active, since it has no LSN range to seal.</summary>
    public void EndSegment() => _segmentEnds = _segmentEnd > SegmentHeader.Bytes;

    /// <summary>Copies a record that has already been validated.</summary>
    public RecordView AppendChecked(ReadOnlySpan<byte> record, out RecordLocation location)
    {
        var target = Reserve(record.Length);
        record.CopyTo(target);
        location = Publish(record.Length);
        return RecordView.FromTrusted(target);
    }

    /// <summary>Appends a validated record without copying: its memory becomes a separate chunk.</summary>
    public RecordView AppendPrepared(PreparedRecord prepared, ulong digest, out RecordLocation location)
    {
        if (_batch is not null)
            queue.TryReopen(_batch); // so that it can be closed at its current end
        OpenBatch(prepared.Length, prepared);
        _recordStart = _chunk!.Used;
        var record = _chunk.Span(_recordStart, prepared.Length);
        location = Publish(prepared.Length, digest);
        return RecordView.FromTrusted(record);
    }

    /// <summary>Ends a burst. False if there is nothing to flush.</summary>
    public bool OfferBatch()
    {
        Invariant.Check(_recordStart < 0, "a record is open");
        if (_batch is not { State: WalBatch.Stage.Filling, Count: > 0 })
            return false;
        if (_chunk!.Capacity > _largestKept)
            EndChunk();
        else
            queue.Offer(_batch);
        return true;
    }

    /// <summary>
    /// Lets the buffer evict an oversized chunk. As the last chunk it would otherwise stay until the next write, which may never come.
    /// </summary>
    private void EndChunk()
    {
        _chunk!.IsEnded = true; // before the writer can take its last batch
        queue.Close(_batch!);
        (_chunk, _batch) = (null, null);
    }

    private Span<byte> Reserve(int length)
    {
        if (_batch is not { State: WalBatch.Stage.Filling } && !(_batch is not null && queue.TryReopen(_batch)))
            OpenBatch(length);
        else if (!Fits(length))
            OpenBatch(length);
        _recordStart = _chunk!.Used;
        return _chunk.Span(_recordStart, length);
    }

    private RecordLocation Publish(int length, ulong? digest = null)
    {
        var chunk = _chunk!;
        var batch = _batch!;
        var start = _recordStart;
        var record = chunk.Span(start, length);
        var view = RecordView.FromTrusted(record);
        var before = Digest;
        var lsn = LastLsn.Next;
        Digest = digest ?? XxHash64.Compute(record, before);
        LastLsn = lsn;
        LastTimestamp = view.Timestamp;
        if (view.Term != LastTerm)
        {
            LastTerm = view.Term;
            Terms.Append(view.Term, lsn);
        }

        chunk.Used = start + length;
        chunk.PrefetchFree(length);
        batch.End = chunk.Used;
        batch.Count++;
        batch.Digest = Digest;
        _segmentEnd = chunk.FileStart + chunk.Used;
        _recordStart = -1;
        LaidOutBytes += length;
        chunk.Publish(lsn, start, chunk.Used, before);
        Volatile.Write(ref _appended, lsn.Value);
        if (batch.Count == 1)
            queue.Add(batch);
        return new RecordLocation(chunk.Segment.Number, chunk.FileStart + start, length);
    }

    /// <summary>Whether the record fits in the open batch. A segment holds at least one record, however long.</summary>
    private bool Fits(int length) =>
        !_segmentEnds
        && _chunk!.Used + length <= _chunk.Capacity
        && (_chunk.FileStart + _chunk.Used + length <= options.SegmentBytes
        || (_batch!.Count == 0 && _batch.FileOffset == SegmentHeader.Bytes));

    private void OpenBatch(int length, PreparedRecord? prepared = null)
    {
        if (_batch is { State: WalBatch.Stage.Filling, Count: > 0 })
            queue.Close(_batch);
        else if (_batch is { State: WalBatch.Stage.Filling })
            _chunk!.Used = _batch.Start; // its only record was abandoned, so reclaim the header's space

        var needed = BatchHeader.Bytes + length;
        if (_segment is null || _segmentEnds || (_segmentEnd + needed > options.SegmentBytes && _segmentEnd > SegmentHeader.Bytes))
            BeginSegment();
        if (prepared is not null)
            BeginChunk(prepared.Take());
        else if (_chunk is null || _chunk.Used + needed > _chunk.Capacity)
            BeginChunk(needed);

        var start = _chunk!.Used;
        _chunk.Span(start, BatchHeader.Bytes).Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(_chunk.Span(start, 4), BatchHeader.Magic);
        _chunk.Used = start + BatchHeader.Bytes;
        _batch = queue.Rent();
        _batch.Begin(_chunk, start, LastLsn.Next, Digest);
    }

    private void BeginSegment()
    {
        var header = new SegmentHeader(
            options.Shard,
            options.Environment.RandomId(),
            LastLsn.Next,
            Digest,
            LastTerm,
            options.ClusterId,
            (options.Environment.Time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond);
        _segment = new Segment(segments.NextNumber(), header, options.Damage);
        segments.Add(_segment);
        _segmentEnd = SegmentHeader.Bytes;
        _segmentEnds = false;
        _chunk = null;
    }

    private void BeginChunk(int needed)
    {
        // Busy shards get larger chunks, step by step; an idle one keeps its first small one.
        var block = NativeBlock.Rent(Math.Max(needed, _nextChunkBytes));
        if (_nextChunkBytes < NativeBlock.LargestPooledBytes && _nextChunkBytes * 8L < options.BufferBytes)
            _nextChunkBytes *= 2;
        BeginChunk(block);
    }

    private void BeginChunk(NativeBlock block)
    {
        _chunk = new WalChunk(block, _segment!, _segmentEnd, LastLsn.Next);
        buffer.Add(_chunk, flushed());
    }
}
