using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Log;
using Cluster.Storage.State;
using Cluster.Storage.Store;

namespace Cluster.Storage.Keys.Merge;

/// <summary>
/// Copies the live values of a merge plan in small steps, and collects the state of its segments for the manifest.
/// A value is live if the directory points to its exact location. The directory holds only committed records, so a dead value was
/// superseded at or below the commit LSN that is read after the last step. The log must be synced to that LSN before the manifest is
/// written.
/// </summary>
internal sealed class MergeJob : IDisposable
{
    private readonly KeyState _state;
    private readonly ShardLogOptions _log;
    private readonly ShardManifest? _before;
    private readonly MergedState _merged;
    private readonly MergeLookups _lookups;
    private DataFileReader? _reader;
    private BatchScanner? _scanner;
    private Lsn _olderClean;
    private int _source;
    private ulong _digest;
    private long _timestamp;
    private ILookup<Extent, ValueLocation>? _salvaged;
    private bool _released;

    public MergeJob(ShardStoreOptions options, KeyState state, MergePlan plan, Lsn cleanThrough)
    {
        _state = state;
        _lookups = new MergeLookups(state);
        Plan = plan;
        (_log, _before) = (options.Log, state.Manifest);
        Output = new MergeOutput(options, plan.First, cleanThrough);
        _merged = MergedState.Of(plan.State ?? _before);
        _digest = _before?.Digest ?? 0;
        _timestamp = _before?.LastTimestamp ?? 0;
        _olderClean = new Lsn(long.MaxValue);
        foreach (var file in plan.Older)
            _olderClean = Lsn.Min(_olderClean, file.Info.CleanThrough);
        BytesTotal = plan.Bytes;
    }

    public MergePlan Plan { get; }

    public MergeOutput Output { get; }

    public long BytesTotal { get; }

    /// <summary>Any thread.</summary>
    public long BytesDone { get; private set; }

    /// <summary>A record of the run emptied the shard: all older data files are dead.</summary>
    public bool DropsOlder { get; private set; }

    /// <summary>
    /// The older data files have to be dropped, but system keys still point into them. The job must be abandoned for one that merges
    /// them too. Keeping them would bring the flushed keys back at the next opening.
    /// </summary>
    public bool NeedsOlder { get; private set; }

    /// <summary>
    /// Reads about this many bytes. Returns false when done. Throws <see cref="WalCorruptException"/> or
    /// <see cref="StorageFailedException"/>.
    /// </summary>
    public bool Piece(long bytes)
    {
        var end = BytesDone + bytes;
        while (BytesDone < end)
        {
            if (_source < Plan.Count)
                DataPiece(Plan.Files[_source]);
            else if (_source < Plan.Count + Plan.Segments.Length)
                LogPiece(Plan.Segments[_source - Plan.Count], end);
            else
                return false;
        }

        return true;
    }

    /// <summary>
    /// Builds the manifest that becomes valid once the output is durable and the log is synced to <paramref name="regarded"/>.
    /// </summary>
    public ShardManifest Manifest(IEnumerable<DataFileInfo> output, Lsn regarded)
    {
        var files = new List<DataFileInfo>();
        if (!DropsOlder)
        {
            foreach (var file in Plan.Older)
                files.Add(file.Info);
        }

        files.AddRange(output);
        foreach (var file in Plan.Newer)
            files.Add(file.Info);
        return _merged.ToManifest(_log) with
        {
            MergedThrough = Lsn.Max(_before?.MergedThrough ?? Lsn.None, Plan.Last),
            RegardedCommit = Lsn.Max(_before?.RegardedCommit ?? Lsn.None, regarded),
            Digest = _digest,
            LastTimestamp = _timestamp,
            Files = files,
        };
    }

    public void Dispose()
    {
        if (_released)
            return;
        _released = true;
        _reader?.Dispose();
        _scanner?.Dispose();
        Plan.Release();
    }

    private void DataPiece(DataFile file)
    {
        if (_reader is null)
        {
            // A file without live values or tombstones need not be read.
            if (file.Tombstones == 0 && _state.Directory.Usage!.LiveShare(file.Number) == 0)
            {
                Done(file.Info.Bytes);
                return;
            }

            _reader = DataFileReader.Open(file.File, file.Info, _log.Shard, _log.ClusterId, values: true);
        }

        var before = _reader.Offset;
        if (CopySalvaged(file.Checked, before) is { } skipped)
        {
            _reader.Skip(skipped);
            return;
        }

        if (!_reader.TryNext())
        {
            _reader.Dispose();
            _reader = null;
            Done(DataFileHeader.Bytes + DataFileFooter.Bytes);
            return;
        }

        for (var index = _reader.Index; !index.IsEmpty;)
        {
            var hash = _lookups.Next(_reader, index);
            var entry = _reader.Take(ref index);
            if (entry.Kind == DataEntryKind.Tombstone)
            {
                AddTombstone(entry.Lsn, entry.Key, hash);
                continue;
            }

            var place = new ValueLocation(
                file.Number, checked((uint)(_reader.ValuesOffset + entry.Offset)), entry.OperationLength, entry.HasExpiry, entry.Tag);
            if (_state.Directory.TryFind(hash, out var current) && current == place)
                Output.AddPut(entry.Lsn, _reader.Operation(entry, out var bytes), bytes);
        }

        BytesDone += _reader.Offset - before;
    }

    /// <summary>If the plan skips an extent that begins there, copies its live values and returns it.</summary>
    private Extent? CopySalvaged(CheckedFile file, long offset)
    {
        foreach (var range in Plan.Skipped)
        {
            if (range.File != file || range.Extent.Start != offset)
                continue;
            _salvaged ??= new LiveValues(_state).In(Plan.Skipped.Select(static range => (range.File, range.Extent)));
            foreach (var location in _salvaged[range.Extent])
            {
                var bytes = new byte[location.Length];
                Invariant.Check(file.TryRead(location.Offset, bytes), "a committed value lies within its file");
                KeyOperationView.TryParse(bytes, out var operation);
                Output.AddPut(range.Extent.Last, operation, bytes); // S29 needs an LSN that is not below the true one
            }

            BytesDone += range.Bytes;
            return range.Extent;
        }

        return null;
    }

    private void Done(long bytes)
    {
        BytesDone += bytes;
        _source++;
    }

    private void LogPiece(Segment segment, long end)
    {
        _scanner ??= new BatchScanner(segment.File!, segment.Header) { TakesTurns = true };
        while (BytesDone < end)
        {
            while (CopySalvaged(segment.Checked, _scanner.Offset) is { } skipped)
                _scanner.Skip(skipped);
            if (!_scanner.TryNext(out _, out var batch))
            {
                EndSegment(segment, _scanner);
                return;
            }

            var offset = _scanner.Offset - batch.Length;
            for (var at = BatchHeader.Bytes; at < batch.Length;)
            {
                var record = RecordView.FromTrusted(batch[at..][..RecordView.LengthAt(batch[at..])]);
                Add(record, (uint)segment.Number, offset + at, batch[(at + record.Length)..]);
                at += record.Length;
            }

            BytesDone += batch.Length;
        }
    }

    private void EndSegment(Segment segment, BatchScanner scanner)
    {
        if (scanner.Damage is { } damage || scanner.NextLsn != segment.Last.Next)
            throw new WalCorruptException(segment.Path, scanner.Offset, scanner.NextLsn, scanner.Damage ?? "the segment is truncated");
        _digest = scanner.Digest;
        _timestamp = scanner.Timestamp;
        scanner.Dispose();
        _scanner = null;
        Done(SegmentHeader.Bytes);
    }

    private void Add(in RecordView record, uint file, long offset, ReadOnlySpan<byte> later)
    {
        _merged.Add(record);
        switch (record.Kind)
        {
            case RecordKind.Keys:
                AddOperations(record, file, offset + record.PayloadOffset, later);
                break;
            case RecordKind.FlushKeys:
                DropsOlder = true;
                foreach (var older in Plan.Older)
                    NeedsOlder |= _state.Directory.Usage!.LiveShare(older.Number) > 0;
                _olderClean = new Lsn(long.MaxValue);
                break;
        }
    }

    private void AddOperations(in RecordView record, uint file, long offset, ReadOnlySpan<byte> later)
    {
        for (var rest = record.Payload; !rest.IsEmpty;)
        {
            KeyOperationView.TryParse(rest, out var operation);
            var length = operation.Length;
            var hash = _lookups.Next(rest, later);
            if (operation.Kind == KeyOperationKind.Delete)
            {
                AddTombstone(record.Lsn, operation.Key, hash);
            }
            else
            {
                var place = new ValueLocation(file, checked((uint)offset), length, operation.HasExpiry, operation.Tag);
                if (_state.Directory.TryFind(hash, out var current) && current == place)
                    Output.AddPut(record.Lsn, operation, rest[..length]);
            }

            offset += length;
            rest = rest[length..];
        }
    }

    /// <summary>
    /// Keeps a tombstone only if an older file outside the run may hold the key and the key has not been written again. A newer write is
    /// either in this run's output or in the log that recovery replays.
    /// </summary>
    private void AddTombstone(Lsn lsn, ReadOnlySpan<byte> key, in KeyHash hash)
    {
        if (_olderClean < lsn && !_state.Directory.TryFind(hash, out _))
            Output.AddTombstone(lsn, key);
    }
}
