using Cluster.Platform.Memory;
using Cluster.Storage.Integrity;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Reading;
using Cluster.Storage.State;
using Cluster.Storage.Time;

namespace Cluster.Storage.Snapshots;

/// <summary>
/// A snapshot whose files are pinned but whose exact end is not known yet, because finding it needs disk I/O. <see cref="Complete"/> it on
/// a worker, or dispose it.
/// </summary>
internal sealed class SnapshotStart : IDisposable
{
    private readonly ShardLogOptions _log;
    private readonly SnapshotOptions _options;
    private readonly Lsn _horizon;
    private readonly Lsn _slotFloor;
    private readonly TermTable _terms;
    private readonly ControlTail _configurations;
    private readonly ControlTail _topologies;
    private readonly ControlTail _clocks;
    private readonly ShardManifest? _merged;
    private readonly List<DataFile> _dataFiles = [];
    private readonly List<Segment> _segments;
    private readonly LogPin _pin;
    private bool _over;

    /// <summary>The committed part of the last batch, with a header of its own. Empty if the snapshot ends with a whole batch.</summary>
    private ReadOnlyMemory<byte> _shortenedBatch;

    /// <summary>Store owner only. No disk access.</summary>
    internal SnapshotStart(ShardLogOptions log, ShardLog source, KeyState state, SnapshotOptions options)
    {
        _log = log;
        _options = options;
        _terms = source.Terms.Clone();
        _slotFloor = state.Slots.Floor;
        _configurations = state.Configurations.Tail();
        _topologies = state.Topologies.Tail();
        _clocks = state.Clocks.Tail();
        _pin = source.PinAll(options.PinBytesMax, countsAfter: Lsn.Min(state.CommitLsn, source.FlushedLsn)); // S14: before the files
        _merged = AcquireMerged(state);
        _horizon = Lsn.Min(state.CommitLsn, source.FlushedLsn); // S12; after the manifest, which a merge may have renewed since
        _segments = source.AcquireThrough(_horizon);
        Committed = (state.CommitLsn, MoveMark.PhaseOf(state.FindCommitted(state.Hash(MoveMark.Key))));
    }

    /// <summary>The last committed record at its start, and the shard's phase there. The snapshot may end before that record.</summary>
    internal (Lsn Lsn, MovePhase Phase) Committed { get; }

    /// <summary>The expiry offset in force at the snapshot's last record, µs.</summary>
    internal long ExpiryOffsetAt(Lsn last) => _clocks.TryAt(last, out var clock) ? ClockRecord.Of(clock).ExpiryOffset : 0;

    /// <summary>
    /// Finds the end of the snapshot. Returns null if no complete batch is committed and durable yet, or if the configuration at its end is
    /// unknown. The replica can then pull the log, or retry after the next commit. Releases all pins unless it returns a lease. Throws
    /// <see cref="WalCorruptException"/> or <see cref="StorageFailedException"/>. Call it once, on any thread. Blocks.
    /// </summary>
    public SnapshotLease? Complete()
    {
        Invariant.Check(!_over, "a snapshot is completed once");
        try
        {
            return Build();
        }
        finally
        {
            Dispose();
        }
    }

    public void Dispose()
    {
        if (_over)
            return;
        _over = true;
        _pin.Dispose();
        foreach (var segment in _segments)
            segment.Release();
        _segments.Clear();
        foreach (var file in _dataFiles)
            file.Release();
        _dataFiles.Clear();
    }

    /// <summary>
    /// Acquires the newest manifest's files. They enter the table before the manifest is published, so a missing file means that there is a
    /// newer manifest. The log is already pinned, so the records after any manifest seen here still exist.
    /// </summary>
    private ShardManifest? AcquireMerged(KeyState state)
    {
        while (state.Manifest is { } manifest)
        {
            if (state.DataFiles.TryAcquire(manifest, _dataFiles))
                return manifest;
        }

        return null;
    }

    private SnapshotLease? Build()
    {
        if (FindEnd(out var digest, out var length) is not { } end || end < (_merged?.RegardedCommit ?? Lsn.None)
            || !_configurations.TryAt(end, out var configuration) || !_topologies.TryAt(end, out var topology))
            return null;
        var files = TakeOver(end, length);
        try
        {
            var lease = new SnapshotLease(Describe(end, digest, files, configuration, topology), files, _pin);
            _pin.Advance(end);
            _over = true; // the lease now owns the pins
            return lease;
        }
        catch
        {
            foreach (var file in files)
                file.Dispose();
            throw;
        }
    }

    /// <summary>Transfers the segment and data file references to the pinned files.</summary>
    private List<PinnedFile> TakeOver(Lsn end, long length)
    {
        // Always include the last segment, so that the new log has an end to continue from.
        // A merge that has replaced damage may have passed records that a slot still needs.
        var merged = _merged?.MergedThrough ?? Lsn.None;
        var skipped = _log.Damage.Ranges.Where(range => range.Extent.Last <= merged && MaySkip(range)).MaxBy(range => range.Extent.Last);
        var rest = skipped?.Rest;
        while (_segments.Count > 1 && _segments[0].Last <= merged && (_segments[0].Last < _slotFloor || _segments[0].Last < rest?.First))
        {
            _segments[0].Release();
            _segments.RemoveAt(0);
        }

        Invariant.Check(_segments[0].First <= merged.Next, "all unmerged records are in the log");
        var files = new List<PinnedFile>(1 + _dataFiles.Count + _segments.Count);
        if (_merged is not null)
            files.Add(new PinnedBytes(SnapshotFileKind.ShardManifest, ShardManifestFile.FileName, ShardManifestFile.Encode(_merged)));
        foreach (var file in _dataFiles)
            files.Add(new PinnedDataFile(file));
        _dataFiles.Clear();
        for (var i = 0; i < _segments.Count; i++)
        {
            files.Add(i == _segments.Count - 1
                ? new PinnedSegment(_segments[i], end, length, _shortenedBatch)
                : _segments[i].Checked == skipped?.File
                ? new PinnedSegmentEnd(_segments[i], rest!, _terms.TermAt(rest!.First - 1), skipped.Extent.End)
                : new PinnedSegment(_segments[i], _segments[i].Last, _segments[i].WrittenBytes));
        }

        _segments.Clear();
        return files;
    }

    /// <summary>The snapshot's log may begin after it: no slot needs an earlier record, or no replica could supply one.</summary>
    private bool MaySkip(DamagedRange range) => range.Extent.Kind == ExtentKind.Batches
        && (range.Rest.First <= _slotFloor || (range.EndsLog && range.Rest.First > range.Extent.First));

    private SnapshotManifest Describe(Lsn end, ulong digest, List<PinnedFile> files, ControlRecord? configuration, ControlRecord? topology)
    {
        var timeline = new List<TermStart>();
        foreach (var start in _terms.Entries)
        {
            if (start.First <= end)
                timeline.Add(start);
        }

        return new SnapshotManifest
        {
            Id = NewId(),
            ClusterId = _log.ClusterId,
            Shard = _log.Shard,
            RecoveryGeneration = _options.RecoveryGeneration,
            Last = end,
            LastTerm = _terms.TermAt(end),
            Digest = digest,
            CreatedAt = (_log.Environment.Time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond,
            Timeline = timeline,
            Configuration = configuration,
            Topology = topology,
            Files = files.ConvertAll(static file => file.File),
            Sections = _options.Sections,
        };
    }

    /// <summary>Finds the end of the last batch within the horizon, or null. Releases later segments.</summary>
    private Lsn? FindEnd(out ulong digest, out long length)
    {
        digest = 0;
        length = 0;
        while (_segments is [.., var newest])
        {
            if (FindEnd(newest, out digest, out length) is { } end)
                return end;
            newest.Release();
            _segments.RemoveAt(_segments.Count - 1);
        }

        return null;
    }

    private Lsn? FindEnd(Segment segment, out ulong digest, out long length)
    {
        // A seek entry is a batch boundary. From there, at most one seek step of batches is skipped by their headers.
        var entry = segment.Seek(_horizon);
        var end = entry.First - 1;
        var start = entry.Offset;
        digest = entry.DigestBefore;
        length = entry.Offset;
        Span<byte> bytes = stackalloc byte[BatchHeader.Bytes];
        while (length < segment.WrittenBytes)
        {
            if (!segment.Checked.TryRead(length, bytes) || !BatchHeader.TryRead(bytes, out var header)
                || header.SegmentId != segment.Header.SegmentId || header.First != end.Next)
                throw new WalCorruptException(segment.Path, length, end.Next, "invalid batch header");
            if (header.Last > _horizon && end < _horizon && end < _merged?.RegardedCommit)
                return EndInsideBatch(segment, header, ref digest, ref length);
            if (header.Last > _horizon)
                break;
            start = length;
            length += header.Length;
            end = header.Last;
            digest = header.Digest;
        }

        if (length <= SegmentHeader.Bytes)
            return null;
        CheckLastBatch(segment, start, length, end);
        return end;
    }

    /// <summary>
    /// The merged files depend on records of a batch that is only partly committed. The snapshot cannot wait for the rest, because
    /// that commit may need the very replica that waits for the snapshot.
    /// </summary>
    private Lsn EndInsideBatch(Segment segment, BatchHeader header, ref ulong digest, ref long length)
    {
        var batch = new byte[header.Length];
        if (!segment.Checked.TryRead(length, batch) || !BatchHeader.HasValidChecksum(batch))
            throw new WalCorruptException(segment.Path, length, header.First, "batch checksum mismatch");
        header = header.ShortenedTo(_horizon, batch);
        header.Digest = digest = SliceWalk.Digest(batch, BatchHeader.Bytes, header.Length, digest);
        header.Write(batch);
        _shortenedBatch = batch.AsMemory(0, header.Length);
        length += header.Length;
        return _horizon;
    }

    /// <summary>
    /// A concurrent truncation may rewrite the header of the batch that crosses the commit LSN, so verify the whole batch.
    /// </summary>
    private static void CheckLastBatch(Segment segment, long start, long end, Lsn last)
    {
        if (start == end)
            return;
        var bytes = LargeArrays.Rent((int)(end - start));
        try
        {
            var batch = bytes.AsSpan(0, (int)(end - start));
            if (!segment.Checked.TryRead(start, batch) || !BatchHeader.HasValidChecksum(batch))
                throw new WalCorruptException(segment.Path, start, last, "batch checksum mismatch");
        }
        finally
        {
            LargeArrays.Return(bytes);
        }
    }

    private Guid NewId()
    {
        Span<byte> id = stackalloc byte[16];
        System.Buffers.Binary.BinaryPrimitives.WriteUInt64LittleEndian(id, _log.Environment.RandomId());
        System.Buffers.Binary.BinaryPrimitives.WriteUInt64LittleEndian(id[8..], _log.Environment.RandomId());
        return new Guid(id);
    }
}
