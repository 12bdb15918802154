using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.Store;
using Cluster.Storage.Threading;

namespace Cluster.Storage.Keys.Hints;

/// <summary>
/// Writes the missing hints of sealed, fully committed segments, oldest first. Works in small steps with pauses on the housekeeping
/// lane, so that no commit waits for it. A hint that fails (no space, a read error) is left to the scrub. The store closes its log
/// after <see cref="Stop"/> completes. The owner calls Offer and Stop; everything else runs on the lane.
/// </summary>
internal sealed class HintBuilder : IStorageParticipant
{
    /// <summary>Log bytes read per round: about a third of a millisecond.</summary>
    private const int PieceBytes = 256 << 10;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(2);

    private readonly ShardStoreOptions _options;
    private readonly ShardLog _log;
    private readonly KeyDirectory _directory;
    private readonly MergeWorker? _merge;

    /// <summary>Without a scrub, null until a segment has been sealed, so that a small node needs no thread for it.</summary>
    private IStorageLane? _lane;

    private Action? _whenEnded;
    private long _commit;
    private long _done;
    private long _seenCommit;
    private long _redoFrom;
    private int _idle = 1;
    private bool _stopped;
    private Lsn _working;
    private HintJob? _job;

    /// <param name="directory">Provides the key count.</param>
    /// <param name="done">The segments up to this LSN were restored from their hints.</param>
    public HintBuilder(ShardStoreOptions options, ShardLog log, KeyDirectory directory, MergeWorker? merge, Lsn done)
    {
        _options = options;
        _log = log;
        _directory = directory;
        _merge = merge;
        _done = done.Value;
        if (options.Log.Environment.Scrub is not null)
            _lane = options.Log.Environment.Scheduler.AssignHousekeeping();
    }

    /// <summary>The scrub shares it, and so never reads a hint that is being replaced.</summary>
    public IStorageLane? Lane => _lane;

    /// <summary>Every segment up to this LSN has a hint or was skipped. Any thread.</summary>
    public Lsn Done => new(Volatile.Read(ref _done));

    /// <summary>Reports the commit LSN. Costs two memory reads unless a segment needs a hint. Owner only.</summary>
    public void Offer(Lsn commit)
    {
        if (_log.SealedThrough.Value <= Volatile.Read(ref _done))
            return;
        _lane ??= _options.Log.Environment.Scheduler.AssignHousekeeping();
        Volatile.Write(ref _commit, commit.Value);
        Wake();
    }

    /// <summary>Looks again at the hints from that segment on. Any thread; the scrub repeats a request that is lost.</summary>
    public void Redo(Lsn first, Lsn commit)
    {
        Interlocked.CompareExchange(ref _redoFrom, first.Value, 0);
        Interlocked.CompareExchange(ref _commit, commit.Value, 0);
        Wake();
    }

    /// <summary>Cancels the work in progress. <paramref name="ended"/> runs once it no longer touches the shard's folder.</summary>
    public void Stop(Action? ended = null)
    {
        Volatile.Write(ref _stopped, true);
        if (_lane is null)
        {
            ended?.Invoke();
            return;
        }

        if (ended is not null)
            Volatile.Write(ref _whenEnded, ended);
        _lane.Schedule(this);
    }

    void IStorageParticipant.WriteStep()
    {
        try
        {
            var waits = _job is null && _merge is { IsLogShortLived: true };
            if (Volatile.Read(ref _stopped) || !(waits || Work()))
            {
                Rest();
                Interlocked.Exchange(ref _whenEnded, null)?.Invoke();
                return;
            }

            _lane!.ScheduleAfter(this, waits ? MergePolicy.Fresh : Pause);
        }
        catch (Exception error) when (error is StorageException or OutOfMemoryException)
        {
            // Hints are optional. The next open reads the segment instead and reports any damage.
            Volatile.Write(ref _done, Math.Max(_done, _working.Value));
            Rest();
        }
    }

    void IStorageParticipant.SyncStep()
    {
    }

    private void Wake()
    {
        if (!Volatile.Read(ref _stopped) && Interlocked.CompareExchange(ref _idle, 0, 1) == 1)
            _lane!.Schedule(this);
    }

    private void Rest()
    {
        _job?.Abandon();
        _job = null;
        Interlocked.Exchange(ref _idle, 1);
        // An offer made during this round must not wait for the next offer.
        if (Volatile.Read(ref _commit) != _seenCommit)
            Wake();
    }

    /// <summary>Returns false if there is nothing more to do for now.</summary>
    private bool Work()
    {
        _seenCommit = Volatile.Read(ref _commit);
        if (_options.Log.Environment.Space?.Shortage is not null)
            return false;
        if (_job is null && Interlocked.Exchange(ref _redoFrom, 0) is > 0 and var first)
            Volatile.Write(ref _done, Math.Min(_done, first - 1));
        _job ??= Next();
        if (_job is null)
            return false;
        if (_job.Piece())
            return true;
        var segment = _job.Segment;
        _job = null;
        Volatile.Write(ref _done, segment.Last.Value);
        // A release has deleted the hint too early. The next open deletes one that both miss.
        if (!_log.Segments.Contains(segment))
            _options.Log.Environment.Files.Delete(Path.Combine(_options.Log.Folder, new SegmentName(segment.First, segment.Last).HintName));
        return true;
    }

    private HintJob? Next()
    {
        while (_log.AcquireSealed(Done) is { } segment)
        {
            if (segment.Last > new Lsn(_seenCommit))
            {
                segment.Release();
                return null;
            }

            _working = segment.Last;
            var name = new SegmentName(segment.First, segment.Last);
            var known = new SealedSegment(name, segment.Header, segment.Number, segment.WrittenBytes);
            using (var existing = HintReader.TryOpen(_options.Log.Environment.Files, _options.Log.Folder, known))
            {
                if (existing is null)
                    return new HintJob(_options.Log, _directory, segment, name);
            }

            Volatile.Write(ref _done, segment.Last.Value);
            segment.Release();
        }

        return null;
    }

    /// <summary>A hint in progress. Holds a reference to its segment, which stays readable even if it is released.</summary>
    private sealed class HintJob
    {
        private readonly BatchScanner _scanner;
        private readonly HintWriter _writer;
        private readonly KeyDirectory _directory;

        public HintJob(ShardLogOptions log, KeyDirectory directory, Segment segment, in SegmentName name)
        {
            _directory = directory;
            Segment = segment;
            try
            {
                _writer = new HintWriter(log.Environment, log.Folder, name, segment.Header.TermBefore);
            }
            catch
            {
                segment.Release();
                throw;
            }

            _scanner = new BatchScanner(segment.File!, segment.Header) { TakesTurns = true };
        }

        public Segment Segment { get; }

        /// <summary>Processes the next part of the segment. Returns false after the last.</summary>
        public bool Piece()
        {
            var end = _scanner.Offset + PieceBytes;
            while (_scanner.Offset < end)
            {
                var digestBefore = _scanner.Digest;
                if (!_scanner.TryNext(out var header, out var batch))
                {
                    Finish();
                    return false;
                }

                _writer.Add(header, batch, _scanner.Offset - batch.Length, digestBefore);
            }

            return true;
        }

        public void Abandon()
        {
            _writer.Abandon();
            _scanner.Dispose();
            Segment.Release();
        }

        private void Finish()
        {
            if (_scanner.NextLsn != Segment.Last.Next)
                Segment.Checked.Suspect(_scanner.Offset);
            if (_scanner.Damage is { } damage || _scanner.NextLsn != Segment.Last.Next)
                throw new WalCorruptException(
                    Segment.Path, _scanner.Offset, _scanner.NextLsn, _scanner.Damage ?? "the segment is truncated");
            _writer.Finish(new HintHeader
            {
                Shard = Segment.Header.Shard,
                SegmentId = Segment.Header.SegmentId,
                First = Segment.First,
                Last = Segment.Last,
                SegmentBytes = Segment.WrittenBytes,
                DigestBefore = Segment.Header.DigestBefore,
                DigestAfter = _scanner.Digest,
                TermBefore = Segment.Header.TermBefore,
                LastTerm = _scanner.Term,
                LastTimestamp = _scanner.Timestamp,
                BlockBytes = 0,
                Blocks = 0,
                Entries = 0,
                Keys = _directory.Count,
            });
            _writer.Dispose();
            _scanner.Dispose();
            Segment.Release();
        }
    }
}
