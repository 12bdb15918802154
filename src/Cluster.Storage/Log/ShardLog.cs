using Cluster.Platform.Memory;
using Cluster.Storage.Log.Buffers;
using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.Log.Reading;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.Log.Truncation;
using Cluster.Storage.Log.Writing;

namespace Cluster.Storage.Log;

/// <summary>
/// The log of one shard. One owner (the shard's actor) appends, a writer thread makes records durable, and any thread may read. Invariants:
/// SyncedLsn ≤ FlushedLsn ≤ LastLsn; only a truncation removes or changes records up to FlushedLsn.
/// </summary>
internal sealed class ShardLog
{
    private readonly ShardLogOptions _options;
    private readonly SegmentTable _segments;
    private readonly WalBuffer _buffer;
    private readonly LogAppender _appender;
    private readonly LogWriter _writer;
    private readonly LogReader _reader;
    private readonly LogPins _pins;

    /// <summary>
    /// The first LSN while there is no segment. Set before the last segment is removed: during a truncation the appender still has the old
    /// end, and a closed log must keep reporting the same start.
    /// </summary>
    private long _firstWithoutSegment;

    private bool _busy;
    private bool _closed;

    private ShardLog(ShardLogOptions options, LogOpener opening, LogRecoveryResult recovery)
    {
        _options = options;
        _segments = opening.Segments;
        _buffer = new WalBuffer(options.BufferBytes);
        var queue = new BatchQueue();
        _writer = new LogWriter(options, _segments, _buffer, queue, opening.State, opening.Last, recovery.CommitLsn, opening.Active);
        _reader = new LogReader(_segments, _buffer);
        _pins = new LogPins(_segments.Current is [var oldest, ..] ? oldest.First - 1 : Lsn.None);
        _appender = new LogAppender(options, _segments, _buffer, queue, () => _writer.Flushed);
        _appender.ContinueFrom(opening.Last, opening.LastTerm, opening.LastTimestamp, opening.Digest, opening.Terms, opening.Active);
        _firstWithoutSegment = opening.Last.Next.Value;
        Recovery = recovery;
        Reclaimer = new FileReclaimer(options.Environment, () => Shortage is not null);
    }

    /// <summary>
    /// Recovers or creates the log. Blocks on the disk. Throws <see cref="WalCorruptException"/>, <see cref="ShardFolderException"/>,
    /// <see cref="StateFileException"/>, <see cref="InvalidRecordException"/> for a record kind of a newer version, or
    /// <see cref="StorageFailedException"/>.
    /// </summary>
    public static ShardLog Open(ShardLogOptions options, IRecordReplay replay)
    {
        var opening = new LogOpener(options);
        try
        {
            var recovery = opening.Run(replay);
            options.SharedWal?.Release(options.Shard);
            var log = new ShardLog(options, opening, recovery);
            if (options.NodeState?.IsPoisoned(options.Shard) == true)
                options.NodeState.SavePoisoned(options.Shard, poisoned: false, static _ => { });
            return log;
        }
        catch (Exception error)
        {
            // If a sync failed here, a later open must not trust a retry of it.
            if (error is StorageFailedException { Failure: not (StorageFailure.NoSpace or StorageFailure.NotWritable) })
                options.NodeState?.SavePoisoned(options.Shard, poisoned: true, static _ => { });
            opening.Dispose();
            throw;
        }
    }

    public int Shard => _options.Shard;

    public LogRecoveryResult Recovery { get; }

    internal FileReclaimer Reclaimer { get; }

    /// <summary>The oldest retained record; one past the last if there is none. Any thread.</summary>
    public Lsn FirstLsn => _segments.Current is [var oldest, ..] ? oldest.First : new Lsn(Volatile.Read(ref _firstWithoutSegment));

    /// <summary>Last record of the newest sealed segment; none if there is no such segment. Any thread.</summary>
    internal Lsn SealedThrough => _writer.SealedThrough;

    /// <summary>Oldest first. Any thread.</summary>
    internal Segment[] Segments => _segments.Current;

    /// <summary>Acquires a reference to the segment, or returns null if it is gone. Any thread.</summary>
    internal Segment? AcquireSegment(int number) => _segments.Acquire(number);

    /// <summary>Acquires the oldest sealed segment with records after this LSN, or returns null. Any thread.</summary>
    internal Segment? AcquireSealed(Lsn after)
    {
        foreach (var segment in _segments.Current)
        {
            if (segment.IsSealed && segment.Last > after && segment.TryAcquire())
                return segment;
        }

        return null;
    }

    /// <summary>The newest appended record. Any thread.</summary>
    public Lsn LastLsn => _appender.Appended;

    /// <summary>Owner only.</summary>
    public Term LastTerm => _appender.LastTerm;

    /// <summary>Owner only.</summary>
    public long LastTimestamp => _appender.LastTimestamp;

    /// <summary>Everything up to here may be acknowledged. Any thread.</summary>
    public Lsn FlushedLsn => _writer.Flushed;

    /// <summary>Everything up to here is synced in the log's own files, which may trail a shared sync. Any thread.</summary>
    // Sealing a segment mid-round syncs records that are reported as flushed only when the round ends.
    public Lsn SyncedLsn => Lsn.Min(_writer.Synced, _writer.Flushed);

    /// <summary>Rolling digest after LastLsn. Owner only.</summary>
    public ulong Digest => _appender.Digest;

    /// <summary>The timeline. Owner only.</summary>
    public TermTable Terms => _appender.Terms;

    /// <summary>The error that poisoned the log, or null. Any thread.</summary>
    public Exception? Failure => _writer.Failure;

    /// <summary>The transient error, such as a full disk, for which client writes should be rejected; or null. Any thread.</summary>
    public Exception? Stall => _writer.Stall;

    /// <summary>Like <see cref="Stall"/>, but also set early, when the disk is nearly full. Any thread.</summary>
    public Exception? Shortage => _writer.Stall ?? _options.Environment.Space?.Shortage;

    /// <summary>Bytes appended since the log was opened, written or not. Owner only.</summary>
    public long AppendedBytes => _appender.LaidOutBytes;

    /// <summary>The part of <see cref="AppendedBytes"/> that is in files. Any thread.</summary>
    internal long WrittenBytes => _writer.FlushedBytes;

    /// <summary>Owner only.</summary>
    public long UnflushedBytes => _appender.LaidOutBytes - _writer.FlushedBytes;

    /// <summary>False while too many bytes are unflushed. The owner should then reject or delay writes. Owner only.</summary>
    public bool HasRoom => UnflushedBytes < _options.UnflushedBytesMax;

    /// <summary>The unflushed bytes exceed three quarters of their limit. Owner only.</summary>
    public bool IsNearlyFull => UnflushedBytes > _options.UnflushedBytesMax - _options.UnflushedBytesMax / 4 || FillsItsMemory;

    internal bool FillsItsMemory => UnflushedBytes >= MemoryBudget.Scale(RecordFormat.RecordBytesMax);

    /// <summary>
    /// Begins a record and returns its payload buffer. Fill it immediately, then call <see cref="Commit"/>. A timestamp older than the
    /// previous record's is raised to match it. Owner only.
    /// <paramref name="stamp"/> is an encoded <see cref="Sessions.RecordStamp"/>, if a session writes the record.
    /// </summary>
    public Span<byte> Append(RecordKind kind, Term term, long timestamp, int payloadLength, scoped ReadOnlySpan<byte> stamp = default)
    {
        CheckAppendable();
        return _appender.Begin(kind, term, timestamp, payloadLength, stamp);
    }

    /// <summary>Adds the record in progress to the log and makes it visible to readers. Owner only.</summary>
    public Lsn Commit(out RecordLocation location) => _appender.Commit(out location);

    /// <summary>Discards the record in progress. Owner only.</summary>
    public void Abandon() => _appender.Abandon();

    /// <summary>
    /// Atomically appends encoded records that continue the log. <paramref name="appended"/> receives each at its final location. Throws
    /// <see cref="InvalidRecordException"/>, or <see cref="DigestMismatchException"/> if the expected digest differs. Owner only.
    /// </summary>
    public Lsn AppendEncoded(ReadOnlySpan<byte> records, ulong? expectedDigest, IRecordReplay appended)
    {
        CheckAppendable();
        var check = new EncodedRecordValidator(_appender.LastLsn, _appender.LastTerm, _appender.LastTimestamp, _appender.Digest);
        check.All(records);
        if (expectedDigest is { } expected && expected != check.Digest)
            throw new DigestMismatchException(check.Last, expected, check.Digest);
        while (records.Length > 0)
        {
            var length = RecordView.LengthAt(records);
            var record = _appender.AppendChecked(records[..length], out var location);
            appended.OnRecord(record, location);
            records = records[length..];
        }

        return _appender.LastLsn;
    }

    /// <summary>Allocates the next record of the log, to be received in chunks. Owner only.</summary>
    public PreparedRecord Prepare(int length) => new(length, _appender.Digest);

    /// <summary>Like <see cref="AppendEncoded"/>, for a complete prepared record. The log takes ownership unless this throws.</summary>
    public Lsn AppendPrepared(PreparedRecord record, ulong? expectedDigest, IRecordReplay appended)
    {
        CheckAppendable();
        var check = new EncodedRecordValidator(_appender.LastLsn, _appender.LastTerm, _appender.LastTimestamp, _appender.Digest);
        if (check.Next(record.Bytes).Length != record.Length)
            throw new InvalidRecordException(check.Last, $"its length differs from the announced {record.Length} bytes");
        ulong digest = record.DigestAfter(_appender.Digest);
        if (expectedDigest is { } expected && expected != digest)
            throw new DigestMismatchException(check.Last, expected, digest);
        appended.OnRecord(_appender.AppendPrepared(record, digest, out var location), location);
        return _appender.LastLsn;
    }

    /// <summary>Ends a burst of appends and wakes the writer. Without it they stay in memory. Owner only.</summary>
    public void RequestFlush()
    {
        if (_appender.OfferBatch())
            _writer.Lane.Schedule(_writer);
    }

    /// <summary>When the active segment was started, in µs since 1970; null if it has no record yet. Owner only.</summary>
    public long? SegmentBegunAt => _appender.SegmentBegunAt;

    /// <summary>
    /// Makes the next record seal the active segment and start a new one, regardless of size. The archive then need not wait for a quiet
    /// shard to fill a segment. Has no effect until a record is appended. Owner only.
    /// </summary>
    public void EndSegment() => _appender.EndSegment();

    /// <summary>Sets the commit LSN that later batches store for recovery. Owner only.</summary>
    public void SetCommitLsn(Lsn commit) => _writer.SetCommit(commit);

    /// <summary>
    /// Reads the buffered records that follow <paramref name="after"/>, including unflushed ones: as many as fit, but at least one. Any
    /// thread.
    /// </summary>
    public LogReadOutcome TryRead(Lsn after, int maxBytes, out LogSlice? slice)
    {
        slice = null;
        if (after >= _appender.Appended)
            return LogReadOutcome.AtEnd;
        if (_reader.TryReadBuffer(after.Next, maxBytes, out slice))
            return LogReadOutcome.Records;
        return after.Next < FirstLsn ? LogReadOutcome.Released : LogReadOutcome.NotInBuffer;
    }

    /// <summary>
    /// Reads from the segment files and verifies every checksum. AtEnd means that the next record is not in a file yet. Throws
    /// <see cref="WalCorruptException"/> or <see cref="StorageFailedException"/>. Blocks. Any thread.
    /// </summary>
    public LogReadOutcome ReadFromDisk(Lsn after, int maxBytes, out LogSlice? slice)
    {
        try
        {
            slice = _reader.ReadDisk(after.Next, maxBytes);
        }
        catch (StorageException error) when (error is not StorageFailedException { IsTransient: true } && LossAt(after.Next) is not null)
        {
            slice = null;
            return LogReadOutcome.Released; // S32
        }

        if (slice is not null)
            return LogReadOutcome.Records;
        if (_writer.IsClosed)
            throw new StorageFailedException(StorageFailure.Closed, "read", _options.Folder);
        return after.Next < FirstLsn ? LogReadOutcome.Released : LogReadOutcome.AtEnd;
    }

    /// <summary>Where the log begins for a reader who was told that the record after that LSN is released. Any thread.</summary>
    internal Lsn FirstAfter(Lsn after) => Lsn.Max(FirstLsn, LossAt(after.Next)?.Rest.First ?? Lsn.None);

    internal Integrity.DamagedRange? LossAt(Lsn record) => _options.Damage.LossAt(record);

    /// <summary>
    /// Copies part of a record, starting at <paramref name="offset"/>, from memory or from the file. Returns false if the record was
    /// truncated or released, and throws if it is damaged. May block. Any thread.
    /// </summary>
    public bool TryReadAt(RecordLocation location, int offset, Span<byte> destination) =>
        TryReadFromBuffer(location, offset, destination) || _reader.TryReadFromFile(location, offset, destination, mayBlock: true);

    /// <summary>
    /// As <see cref="TryReadAt"/>, but false if neither the buffer nor the operating system has it in memory. Never blocks.
    /// </summary>
    public bool TryReadFromMemory(RecordLocation location, int offset, Span<byte> destination) =>
        TryReadFromBuffer(location, offset, destination) || _reader.TryReadFromFile(location, offset, destination, mayBlock: false);

    /// <summary>As <see cref="TryReadAt"/>, but false if the record is not in the buffer. Never blocks.</summary>
    public bool TryReadFromBuffer(RecordLocation location, int offset, Span<byte> destination)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)(offset + destination.Length), (uint)location.Length, nameof(offset));
        return _reader.TryReadFromBuffer(location, offset, destination);
    }

    /// <summary>
    /// Saves the records after <paramref name="keep"/> to a file and removes them. <paramref name="keep"/> must not be below the commit
    /// LSN. Until <paramref name="done"/> runs on a writer thread, the owner must not append or read owner-only properties. On a full or
    /// read-only disk the truncation waits and resumes automatically. If only the saved copy does not fit, it is skipped and an event
    /// reports that. Any other failure poisons the log. Owner only.
    /// </summary>
    public void TruncateAfter(Lsn keep, Action<Exception?> done, Func<long>? mergedTimestamp = null)
    {
        CheckAppendable();
        Invariant.Check(keep >= _writer.Commit, "committed records are never truncated");
        var last = _appender.LastLsn;
        if (keep >= last)
        {
            done(null);
            return;
        }

        RequestFlush();
        Volatile.Write(ref _busy, true);
        LogTruncation? cut = null;
        Action<Exception?> finished = error =>
        {
            Volatile.Write(ref _busy, false);
            done(error);
        };
        _writer.Enqueue(new LogCommand(CommandTime.InOrder, AfterAllAppended(), refusal => Finish(refusal, finished, mayWait: true, () =>
        {
            if (cut is null)
                _writer.SyncAll();
            cut ??= new LogTruncation(_options, _segments, _reader, _writer, keep, last);
            Volatile.Write(ref _firstWithoutSegment, keep.Next.Value);
            var digest = cut.Run();
            _buffer.Clear();
            var terms = _appender.Terms;
            terms.TruncateAfter(keep);
            // If the last kept record has been released, it is the last merged one.
            _appender.ContinueFrom(keep, terms.TermAt(keep), cut.Timestamp ?? mergedTimestamp?.Invoke() ?? 0, digest, terms, null);
        })));
    }

    /// <summary>
    /// Unlinks sealed segments that end below <paramref name="floor"/>, oldest first. Keeps the newest sealed segment and pinned records
    /// (<see cref="Pin"/>). The caller is responsible for the rest of rule S10. Any thread.
    /// </summary>
    /// <param name="floor">The first LSN to retain.</param>
    /// <param name="done">
    /// Called on a writer thread with null or the error. A failed release may be retried unless it poisoned the log.
    /// </param>
    /// <param name="atOnce">
    /// Set if the replacement of the released records is already durable. The release then bypasses pending writes, so that it can free
    /// space on a full disk.
    /// </param>
    public void ReleaseBelow(Lsn floor, Action<Exception?> done, bool atOnce = false) => _writer.Enqueue(new LogCommand(
        atOnce ? CommandTime.AtOnce : CommandTime.InOrder, AfterAllAppended(), refusal => Finish(refusal, done, mayWait: false, () =>
    {
        // The records that supersede the released ones may not be synced yet.
        if (!atOnce)
            _writer.SyncAll();
        while (_segments.Current is [{ IsSealed: true } oldest, { IsSealed: true }, ..] segments && oldest.Last < floor
            && _pins.TryClaim(oldest, segments, floor, NotePinRevoked))
        {
            _options.Environment.Files.Delete(Path.Combine(_options.Folder, new SegmentName(oldest.First, oldest.Last).HintName));
            _options.Environment.WithReserve(forState: false, () => _options.Environment.Files.Delete(oldest.Path));
            _options.Environment.Files.SyncFolder(_options.Folder);
            oldest.Reclaimer = Reclaimer;
            // On a full disk the writes wait for that space anyway.
            var closesLater = Stall is null && Shortage is null && oldest.TryAcquire();
            _segments.Remove(oldest);
            if (closesLater)
                _options.Environment.Scheduler.AssignHousekeeping().Schedule(new SegmentCloser(oldest));
            _options.Environment.CrashPoints.Reached("release.unlinked");
        }
    })));

    /// <summary>
    /// Retains the records that follow <paramref name="after"/> until the pin is disposed or holds back more than
    /// <paramref name="bytesMax"/> file bytes. Returns null if some of them have already been released. Any thread.
    /// </summary>
    public LogPin? Pin(Lsn after, long bytesMax) => _pins.TryAdd(after, bytesMax);

    /// <summary>Like <see cref="Pin"/>, starting at the oldest retained record. Any thread.</summary>
    internal LogPin PinAll(long bytesMax, Lsn countsAfter) => _pins.AddOldest(bytesMax, countsAfter);

    /// <summary>Acquires the segments with records up to this LSN, oldest first. The caller must have pinned them. Any thread.</summary>
    internal List<Segment> AcquireThrough(Lsn last)
    {
        var held = new List<Segment>();
        foreach (var segment in _segments.Current)
        {
            if (segment.First > last || segment.File is null)
                break;
            if (segment.TryAcquire())
                held.Add(segment);
        }

        return held;
    }

    /// <summary>
    /// Syncs the records already written, in any fsync mode, and advances <see cref="SyncedLsn"/>. Does not wait for unwritten records.
    /// Calls <paramref name="done"/> on a writer thread. Any thread.
    /// </summary>
    internal void Sync(Action<Exception?> done) => RunOnWriter(_writer.SyncAll, done);

    /// <summary>
    /// Clears <see cref="LogRecoveryResult.MayHaveLostAcknowledged"/> durably, once that loss no longer matters. Any thread.
    /// </summary>
    public void ClearDoubt(Action<Exception?> done) => RunOnWriter(() => _writer.SaveState(doubtful: false), done);

    /// <summary>Rewrites a damaged copy of the shard's state, and then calls back with its path on a writer thread. Any thread.</summary>
    internal void MendState(Action<string> mended) => RunOnWriter(() => _writer.State.Mend(mended), static _ => { });

    /// <summary>The work runs beside no release or truncation, and not at all once the log is closed or has failed. Any thread.</summary>
    internal void RunOnWriter(Action work, Action<Exception?> done) =>
        _writer.Enqueue(new LogCommand(CommandTime.AtOnce, AfterAllAppended(), refusal => Finish(refusal, done, mayWait: false, work)));

    /// <summary>
    /// Flushes, writes the clean-close mark and closes the files, then calls <paramref name="done"/> on a writer thread. A failed or
    /// stalled log closes without the mark and reports the cause. Owner only; no call may follow.
    /// </summary>
    public void Close(Action<Exception?> done)
    {
        if (_closed)
        {
            done(null);
            return;
        }

        RequestFlush();
        _closed = true;
        _writer.Enqueue(new LogCommand(
            CommandTime.InOrderEvenIfStalled,
            AfterAllAppended(),
            refusal =>
            {
                Exception? error = refusal;
                try
                {
                    if (error is null && _writer.Stall is { } stall)
                        error = stall;
                    if (error is null)
                    {
                        _writer.SyncAll();
                        _writer.SaveState(clean: true);
                    }
                }
                catch (Exception failure)
                {
                    error = failure;
                }

                // Concurrent readers must see a closed log, not one that appears to have released or lost its records.
                Volatile.Write(ref _firstWithoutSegment, FirstLsn.Value);
                _writer.MarkClosed();
                _writer.State.Dispose();
                _segments.Clear();
                Reclaimer.Close();
                _buffer.Clear();
                done(error);
                return null;
            }));
    }

    private void NotePinRevoked(LogPin pin) => _options.Environment.Events.LogPinRevoked(_options.Shard, pin.After, pin.BytesHeld);

    private void CheckAppendable()
    {
        if (_writer.Failure is { } failure)
            throw new StorageFailedException(StorageFailure.Poisoned, "append", _options.Folder, 0, failure);
        if (_closed)
            throw new StorageFailedException(StorageFailure.Closed, "append", _options.Folder);
        Invariant.Check(!Volatile.Read(ref _busy), "nothing is appended during a truncation");
        if (UnflushedBytes >= 2 * _options.UnflushedBytesMax)
            throw new StorageFailedException(StorageFailure.Overloaded, "append", _options.Folder, 0, _writer.Stall);
    }

    /// <summary>Returns a check for whether all records appended so far have been written or truncated.</summary>
    private Func<bool> AfterAllAppended()
    {
        var after = _appender.Appended;
        return () => _writer.Written >= Lsn.Min(after, _appender.Appended);
    }

    /// <returns>The transient error to wait out, or null if the command has finished.</returns>
    private StorageFailedException? Finish(StorageFailedException? refusal, Action<Exception?> done, bool mayWait, Action work)
    {
        Exception? error = refusal;
        if (error is null)
        {
            try
            {
                work();
            }
            catch (StorageFailedException obstacle) when (obstacle.IsTransient)
            {
                if (mayWait)
                    return obstacle;
                error = obstacle;
            }
            catch (Exception failure)
            {
                // The files may be half changed. Only recovery can determine their state.
                _writer.Poison(failure);
                error = failure;
            }
        }

        done(error);
        return null;
    }
}
