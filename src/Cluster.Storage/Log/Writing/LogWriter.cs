using Cluster.Storage.Log.Buffers;
using Cluster.Storage.Log.Folder;
using Cluster.Storage.Log.Sharing;
using Cluster.Storage.Threading;

namespace Cluster.Storage.Log.Writing;

/// <summary>
/// The writer's side of a log. Each round takes the complete batches, fills in their headers, writes them with as few calls as possible,
/// and syncs. Members run on the log's lane unless stated otherwise.
/// Invariants:
/// I1 Nothing is written to a segment until its predecessor is synced and renamed (S1).
/// I2 Flushed advances only after a successful sync (fsync = always) or write (interval, os). The sync may be the lane's shared one, if
///   the stored state leads an opening to its entries. Synced always refers to the log's own files.
/// I3 After a failed sync nothing is written or synced again. The log is poisoned until it is reopened.
/// I4 A write that fails with a transient error (full, read-only, no descriptors) is retried. Everything before it was synced, so waiting
///   loses nothing. Client writes are rejected meanwhile, which bounds the backlog.
/// </summary>
internal sealed class LogWriter : IStorageParticipant
{
    private static readonly TimeSpan StateInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StallRetry = TimeSpan.FromMilliseconds(200);

    /// <summary>A backlog of this size may use up the space reserve. A larger one gets half of it at most.</summary>
    private const int ReserveWriteBytes = 64 << 10;

    private readonly ShardLogOptions _options;
    private readonly StorageEnvironment _environment;
    private readonly SegmentTable _segments;
    private readonly WalBuffer _buffer;
    private readonly BatchQueue _queue;
    private readonly SegmentWriter _segmentWriter;
    private readonly ShardStateFile _state;
    private readonly LogCommands _commands = new();
    private readonly List<WalBatch> _taken = [];
    private readonly SharedSync? _shared;
    private readonly SharedSync.Member? _member;
    private bool _hasStoredTicket;
    private long _written;
    private long _flushed;
    private long _synced;
    private long _sealed;
    private long _commit;
    private long _flushedBytes;
    private long _lastStateSave;
    private long _lastSync;
    private long _lookedAtThrough;
    private long _stateSaveArmed;
    private long _syncArmed;
    private bool _closed;
    private bool _commandWaits;
    private bool _hurry;
    private Exception? _failure;
    private StorageFailedException? _stall;

    public LogWriter(
        ShardLogOptions options, SegmentTable segments, WalBuffer buffer, BatchQueue queue, ShardStateFile state, Lsn last, Lsn commit,
        Segment? active)
    {
        _options = options;
        _environment = options.Environment;
        _segments = segments;
        _buffer = buffer;
        _queue = queue;
        _state = state;
        _segmentWriter = new SegmentWriter(options, active);
        _written = _flushed = _synced = _lookedAtThrough = last.Value;
        _commit = commit.Value;
        _lastStateSave = _lastSync = _environment.Time.GetTimestamp();
        foreach (var segment in segments.Current)
            _sealed = segment.IsSealed ? segment.Last.Value : _sealed;
        Lane = _environment.Scheduler.Assign();
        if (options is not { Fsync: FsyncMode.Always, SharedWal: { } wal })
            return;
        _shared = wal.Of(Lane);
        _member = new SharedSync.Member(this, options.Shard, ticket: _environment.RandomId() | 1);
    }

    public IStorageLane Lane { get; }

    /// <summary>Any thread.</summary>
    public Lsn Flushed => new(Volatile.Read(ref _flushed));

    /// <summary>Any thread.</summary>
    public Lsn Synced => new(Volatile.Read(ref _synced));

    /// <summary>A power loss takes nothing up to here. Lane only.</summary>
    public Lsn Durable => new(_member is null ? _synced : Math.Max(_synced, _flushed));

    /// <summary>It has records that are synced only in the shared WAL. Lane only.</summary>
    public bool Owes => _member?.OwesFrom is not null;

    /// <summary>Any thread.</summary>
    public Lsn Commit => new(Volatile.Read(ref _commit));

    /// <summary>Any thread.</summary>
    public long FlushedBytes => Volatile.Read(ref _flushedBytes);

    /// <summary>Any thread.</summary>
    public Exception? Failure => Volatile.Read(ref _failure);

    /// <summary>The files are closed or about to be. Any thread.</summary>
    public bool IsClosed => Volatile.Read(ref _closed);

    /// <summary>Any thread.</summary>
    public StorageFailedException? Stall => Volatile.Read(ref _stall);

    /// <summary>Everything up to here is in files. Lane only.</summary>
    public Lsn Written => new(_written);

    /// <summary>Any thread.</summary>
    public Lsn SealedThrough => new(Volatile.Read(ref _sealed));

    public SegmentWriter SegmentWriter => _segmentWriter;

    public ShardStateFile State => _state;

    /// <summary>Owner only.</summary>
    public void SetCommit(Lsn commit) => Volatile.Write(ref _commit, commit.Value);

    /// <summary>Any thread.</summary>
    public void Enqueue(LogCommand command)
    {
        _commands.Add(command);
        if (command.When == CommandTime.InOrderEvenIfStalled)
            Volatile.Write(ref _hurry, true);
        Lane.Schedule(this);
    }

    public void WriteStep()
    {
        if (_failure is not null || _closed)
            return;
        try
        {
            _queue.TakeAll(_taken);
            if (_taken.Count == 0)
                return;
            if (_stall is { Failure: StorageFailure.NoSpace } && _environment.Space?.TryMakeRoom(WaitingBytes) == false)
            {
                Lane.ScheduleAfter(this, StallRetry);
                return;
            }

            _segmentWriter.Write(_taken, this);
            EndStall();
        }
        catch (StorageFailedException error) when (error.IsTransient && !_segmentWriter.SyncFailed)
        {
            StallOn(error);
        }
        catch (Exception error)
        {
            Poison(error);
        }
    }

    public void SyncStep()
    {
        // While a truncation waits for space, the stored synced LSN that it lowered must not be raised.
        if (_failure is null && !_closed && !_commandWaits)
        {
            try
            {
                SyncWritten();
                if (_failure is null)
                    SaveStateIfDue();
            }
            catch (Exception error)
            {
                Poison(error);
            }
        }

        RunCommands();
    }

    /// <summary>The segment writer has written everything up to this LSN, the last of it at that offset of the active segment.</summary>
    internal void NoteWritten(Lsn through, long offset, ReadOnlySpan<IoRange> bytes)
    {
        if (_written == Durable.Value)
            _shared?.Offer(_member!, _segmentWriter.Active!.Header.SegmentId, offset, bytes, through);
        _written = through.Value;
    }

    /// <summary>Syncs the segment, so that the log no longer needs its entries in the shared WAL. Never throws.</summary>
    internal void Pay()
    {
        try
        {
            SyncAll();
            SaveStateIfDue();
        }
        catch (Exception error)
        {
            Poison(error);
        }
    }

    /// <summary>Recycles a batch that the segment writer has finished with.</summary>
    internal void Return(WalBatch batch) => _queue.Return(batch);

    /// <summary>A sync covered everything that is written, which ends here.</summary>
    internal void NoteSynced(Lsn through)
    {
        _lastSync = _environment.Time.GetTimestamp();
        Volatile.Write(ref _synced, Math.Max(_synced, through.Value));
        _shared?.Paid(_member!);
    }

    internal void NoteSealed(Lsn last) => Volatile.Write(ref _sealed, last.Value);

    internal void NoteBytes(long recordBytes) => Volatile.Write(ref _flushedBytes, _flushedBytes + recordBytes);

    internal void SaveState(bool clean = false, bool? doubtful = null)
    {
        _state.Save(_state.Current with
        {
            BootId = _environment.BootId,
            Fsync = _options.Fsync,
            ClosedCleanly = clean,
            Doubtful = doubtful ?? _state.Current.Doubtful,
            Synced = Synced,
            Commit = Lsn.Min(Commit, Synced),
            Ticket = clean ? 0 : _state.Current.Ticket,
        });
        _lastStateSave = _environment.Time.GetTimestamp();
    }

    /// <summary>Syncs everything written, in any fsync mode.</summary>
    internal void SyncAll()
    {
        if (_written > _synced || _segmentWriter.IsDirty)
            _segmentWriter.Sync();
        NoteSynced(new Lsn(_written));
        AdvanceFlushed();
    }

    /// <summary>Sets the end of the log after a truncation.</summary>
    internal void ResetTo(Lsn last)
    {
        _written = last.Value;
        Volatile.Write(ref _synced, last.Value);
        Volatile.Write(ref _flushed, last.Value);
    }

    internal void LowerSynced(Lsn to)
    {
        if (Synced > to)
            Volatile.Write(ref _synced, to.Value);
        SaveState();
    }

    internal void MarkClosed()
    {
        Volatile.Write(ref _closed, true);
        _shared?.Leave(_member!);
    }

    internal void Poison(Exception cause)
    {
        if (_failure is not null)
            return;
        Volatile.Write(ref _failure, cause);
        _shared?.Leave(_member!);

        // The mark matters only if recovery finds a clean close. After any other shutdown on this boot it copies the records anyway.
        _options.NodeState?.SavePoisoned(_options.Shard, poisoned: true, static _ => { });
        _options.Listener.FlushFailed(cause);
    }

    private long WaitingBytes
    {
        get
        {
            long bytes = 0;
            foreach (var batch in _taken)
                bytes += batch.Length;
            return bytes;
        }
    }

    private void SyncWritten()
    {
        if (_written == _flushed && _written == _synced)
            return;
        if (_member is not null)
            SyncShared(_shared!, _member);
        else if (_options.Fsync == FsyncMode.Always || (_options.Fsync == FsyncMode.Interval && IsSyncDue()))
            SyncSegment();
        if (_failure is null)
            AdvanceFlushed();
    }

    private void SyncSegment()
    {
        if (_written > _synced)
            _segmentWriter.Sync();
        NoteSynced(new Lsn(_written));
    }

    /// <summary>Entries count once the stored state has the ticket, and proves that the active segment's header is synced (I2).</summary>
    private void SyncShared(SharedSync shared, SharedSync.Member member)
    {
        if (_written == _flushed)
            return;
        shared.Sync();
        var isCovered = member.Covered == Written;
        if (_failure is not null || (isCovered && _hasStoredTicket && _state.Current.Synced >= _segmentWriter.Active!.First))
            return;
        SyncSegment();
        if (!isCovered)
            return;
        try
        {
            // The ticket goes into both copies, because either may be the only valid one.
            if (!_hasStoredTicket)
                _state.Save(_state.Current with { Ticket = member.Ticket });
            _environment.CrashPoints.Reached("shared.ticket-saved");
            SaveState();
            _hasStoredTicket = true;
        }
        catch (StorageFailedException error) when (error.IsTransient)
        {
            // The log goes on syncing itself, and tries again in its next shared round.
        }
    }

    private bool IsSyncDue() => IsDue(ref _syncArmed, _lastSync, _options.FsyncInterval);

    /// <summary>Whether the interval has elapsed. If not, makes sure that a round is scheduled for when it does.</summary>
    private bool IsDue(ref long armedUntil, long last, TimeSpan interval)
    {
        var now = _environment.Time.GetTimestamp();
        var left = interval - _environment.Time.GetElapsedTime(last, now);
        if (left <= TimeSpan.Zero)
            return true;
        if (armedUntil <= now)
        {
            armedUntil = now + (long)(left.TotalSeconds * _environment.Time.TimestampFrequency);
            Lane.ScheduleAfter(this, left);
        }

        return false;
    }

    private void AdvanceFlushed()
    {
        if (_written <= _flushed)
            return;
        Volatile.Write(ref _flushed, _written);
        _buffer.TrimTo(new Lsn(_written));
        _options.Listener.Flushed(new Lsn(_written));
    }

    /// <summary>Once a second while records arrive, stores the synced LSN and checks that the files have not been deleted.</summary>
    private void SaveStateIfDue()
    {
        if (Synced <= _state.Current.Synced && _written == _lookedAtThrough)
            return;
        if (!IsDue(ref _stateSaveArmed, _lastStateSave, StateInterval))
            return;
        _lookedAtThrough = _written;
        _lastStateSave = _environment.Time.GetTimestamp();
        CheckNames();
        if (Synced <= _state.Current.Synced)
            return;
        try
        {
            SaveState();
        }
        catch (StorageFailedException error) when (error.IsTransient)
        {
            // The previously stored state is still valid. Retry after the interval.
            Lane.ScheduleAfter(this, StateInterval);
        }
    }

    /// <summary>Writes and syncs still succeed after the folder is deleted, but their data could never be recovered.</summary>
    private void CheckNames()
    {
        if (_segmentWriter.Active is not { } active)
            return;
        try
        {
            if (_environment.Files.FileExists(active.Path) && _environment.Files.FileExists(_state.Path))
                return;
        }
        catch (StorageFailedException)
        {
            return;
        }

        throw new StorageFailedException(StorageFailure.Missing, $"write LSN {_written} of shard {_options.Shard} to", active.Path);
    }

    private void StallOn(StorageFailedException error)
    {
        if (error.Failure == StorageFailure.NoSpace && WaitingBytes <= ReserveWriteBytes
            && _environment.Space?.TryRelease(forState: false) == true)
        {
            Lane.Schedule(this);
            return;
        }

        BeginStall(error);
    }

    private void BeginStall(StorageFailedException error)
    {
        if (_stall is null)
        {
            Volatile.Write(ref _stall, error);
            _options.Listener.FlushStalled(error);
        }

        Lane.ScheduleAfter(this, StallRetry);
    }

    private void EndStall()
    {
        if (_stall is null || _commandWaits || _taken.Count > 0)
            return;
        Volatile.Write(ref _stall, null);
        _options.Listener.FlushResumed();
    }

    /// <summary>
    /// Runs each command after the records offered before it. On a stalled disk commands wait, unless the log is closing.
    /// </summary>
    private void RunCommands()
    {
        while (_commands.TryPeek(out var command))
        {
            var refusal =
                _failure is not null ? new StorageFailedException(StorageFailure.Poisoned, "log command", _options.Folder, 0, _failure)
                : _closed ? new StorageFailedException(StorageFailure.Closed, "log command", _options.Folder)
                : null;
            var hurry = Volatile.Read(ref _hurry);
            if (refusal is null && command.When != CommandTime.AtOnce && !command.IsDue())
            {
                // Offering the missing records has scheduled another round, unless the disk is stalled.
                if (!hurry || _stall is null)
                    return;
                if (command.When == CommandTime.InOrder)
                    refusal = new StorageFailedException(_stall.Failure, "log command", _options.Folder, 0, _stall);
            }

            if (command.Run(refusal) is { } obstacle)
            {
                if (!hurry)
                {
                    _commandWaits = true;
                    BeginStall(obstacle);
                    return;
                }

                command.Run(new StorageFailedException(obstacle.Failure, "log command", _options.Folder, 0, obstacle));
            }

            _commands.Remove(command);
            if (_commandWaits)
            {
                _commandWaits = false;
                EndStall();
            }
        }
    }
}
