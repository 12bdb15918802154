using System.Collections.Concurrent;
using Cluster.Platform.Memory;
using Cluster.Platform.Threading;
using Cluster.Shards.Clocks;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Status;
using Cluster.Storage.Snapshots;

namespace Cluster.Shards.Followers.Snapshots;

/// <summary>
/// Receives a snapshot next to the old replica. The shard chooses the source and passes chunks on. A worker writes and syncs them, asks for
/// more, and verifies the result. Received data survives a broken link and a restart.
/// </summary>
/// <remarks>
/// Invariants:
/// F1 Only the one running worker uses the storage engine's receiver.
/// F2 Chunks of an older stream are ignored. A new stream starts at the receiver's position.
/// F3 The shard's folder is not touched here. Only <see cref="Replica.Opening.Reopening"/> replaces it, and only with a verified snapshot.
/// F4 Waiting chunks are leased. One without room is dropped like a lost one, unless none waits. So the transfer always advances.
/// A crash leaves the incoming folder. The next fetch resumes it, or keeps the files that another snapshot shares with it.
/// </remarks>
internal sealed class SnapshotFetch(
    LocalShard local, ShardServices services, IShardMailbox mailbox, IShardLogger logger, MemoryBudget budget) : IBlockingWork
{
    /// <summary>A source that sends nothing for this long is asked again, from the receiver's position.</summary>
    private const long SilenceMicros = 2_000_000;

    /// <summary>Chunks are acknowledged after this many bytes at the latest.</summary>
    private const long AcknowledgeBytes = 512 << 10;

    /// <summary>
    /// The sync interval. It fits the source's window, so that chunks keep arriving. Smaller syncs would delay other shards.
    /// </summary>
    private const long SyncBytes = SnapshotSession.AheadBytesMax;

    /// <summary>The limit of the worker's queue. A source's window is smaller, so any excess is from another stream.</summary>
    private const long WaitingBytesMax = 2 * SnapshotSession.AheadBytesMax;

    private readonly Lock _gate = new();
    private readonly ConcurrentQueue<SnapshotAnswer> _chunks = new();
    private readonly IBlockingWorkers _workers = services.Transfers.Workers;
    private readonly MonotonicClock _clock = new(services.Time);

    // Used only by the shard.
    private string _cause = "";
    private long _heardAt;
    private long _askAt = long.MaxValue;
    private long _since;
    private bool _active;

    // Under the lock.
    private readonly MemoryLease _memory = new(budget);
    private Guid _source;
    private long _stream;
    private long _commit;
    private bool _ask;
    private bool _restart;
    private bool _drop;
    private bool _discard;
    private bool _running;
    private long _waitingBytes;

    // Used only by the running worker.
    private SnapshotReceiver? _receiver;
    private long _streamServed;
    private long _received;
    private long _acknowledged;
    private bool _complete;
    private long _bytesReceived;
    private long _bytesTotal;
    private long _uncounted;

    /// <summary>A snapshot is wanted.</summary>
    public bool IsActive => _active;

    public Guid Source => _source;

    public long DueAt => !_active ? long.MaxValue : Math.Min(_askAt, _heardAt + SilenceMicros);

    public ResyncReport? Report => _active
        ? new ResyncReport(_source, _cause, Interlocked.Read(ref _bytesReceived), Interlocked.Read(ref _bytesTotal), _since)
        : null;

    /// <summary>Bytes received since the last call.</summary>
    public long TakeReceived()
    {
        long bytes = _uncounted;
        _uncounted = 0;
        return bytes;
    }

    /// <summary>Does nothing while the current source is responding.</summary>
    public void Begin(Guid source, string cause, Lsn commit, long now)
    {
        if (_active && (source == _source || now - _heardAt < SilenceMicros)) return;
        if (!_active) (_since, _complete) = (now, false);
        _active = true;
        _cause = cause;
        Ask(source, commit, restart: false, now);
    }

    /// <summary>Stops and deletes the received data.</summary>
    public void Abandon()
    {
        if (!_active) return;
        Stop(discard: true);
    }

    /// <summary>Stops and keeps the received data. No worker touches it once <see cref="LocalShard.IsQuiet"/>.</summary>
    public void Leave()
    {
        if (_active) Stop(discard: false);
    }

    public void Receive(Guid from, SnapshotAnswer answer, Lsn commit, Guid? leader, long now)
    {
        lock (_gate)
        {
            if (!_active || from != _source || answer.Stream != _stream || !TryHold(answer))
            {
                answer.Release();
                return;
            }
        }

        _heardAt = now;
        switch (answer.Outcome)
        {
            case SnapshotOutcome.Chunk:
                local.ResyncBackOff.Cancel();
                _uncounted += answer.Chunk!.Length;
                _chunks.Enqueue(answer);
                Schedule();
                break;
            case SnapshotOutcome.Gone:
                // A source that has failed answers the stream's last acknowledgement so. That must not end the back-off.
                if (_askAt == long.MaxValue) Ask(_source, commit, restart: true, now);
                break;
            case SnapshotOutcome.NotLeader when leader is { } other && other != _source:
                Ask(other, commit, restart: true, now);
                break;
            default:
                AskLater($"{answer.Outcome} at {from}", refused: false, now);
                break;
        }
    }

    /// <summary>The worker has failed: see <see cref="SnapshotProblem"/>. The fetch restarts after a back-off.</summary>
    public void Broken(SnapshotBroken broken, long now)
    {
        if (!_active) return;
        bool refused = broken.Cause is SnapshotException
        {
            Problem: not (SnapshotProblem.Damaged or SnapshotProblem.Incomplete or SnapshotProblem.NotNewer),
        };
        if (local.ResyncBackOff.Cause != broken.Cause.Message) logger.Error(broken.Cause, "the snapshot cannot be received; retrying");
        AskLater(broken.Cause.Message, refused, now);
    }

    public void Tick(Guid? leader, Lsn commit, long now)
    {
        if (!_active || _complete) return;
        if (now >= _askAt || (now - _heardAt >= SilenceMicros && _askAt == long.MaxValue))
        {
            // The leader replaces an unreachable source. It replies with Gone if it lacks this snapshot.
            bool timedOut = now - _heardAt >= SilenceMicros;
            Ask(timedOut && leader is { } other && other != services.NodeId ? other : _source, commit, restart: false, now);
        }
    }

    /// <summary>Ends a back-off, because the situation has changed.</summary>
    public void Hurry(long now)
    {
        if (_active && _askAt != long.MaxValue) _askAt = now;
    }

    /// <summary>F4. Under the lock.</summary>
    private bool TryHold(SnapshotAnswer answer)
    {
        if (answer.Outcome != SnapshotOutcome.Chunk) return true;
        long bytes = _waitingBytes + answer.Chunk!.Length;
        if (_waitingBytes > 0 && (bytes > WaitingBytesMax || !_memory.TryCover(bytes))) return false;
        _waitingBytes = bytes;
        return true;
    }

    private void NoteTaken(SnapshotAnswer answer)
    {
        lock (_gate) _memory.ShrinkTo(_waitingBytes -= answer.Chunk!.Length);
    }

    private void Ask(Guid source, Lsn commit, bool restart, long now)
    {
        lock (_gate)
        {
            _source = source;
            _commit = commit.Value;
            _stream = Math.Max(_stream + 1, services.FirstForwardStream());
            _ask = true;
            _restart |= restart;
            _drop = _discard = false;
        }

        _heardAt = now;
        _askAt = long.MaxValue;
        Schedule();
    }

    private void AskLater(string cause, bool refused, long now) =>
        _askAt = now + (long)local.ResyncBackOff.Next(cause, refused).TotalMicroseconds;

    private void Stop(bool discard)
    {
        _active = false;
        _askAt = long.MaxValue;
        lock (_gate)
        {
            _stream++;
            _ask = false;
            (_drop, _discard) = (true, discard);
        }

        Schedule();
    }

    private void Schedule()
    {
        lock (_gate)
        {
            if (_running) return;
            _running = true;
            local.BeginOperation();
        }

        // The workers' queue is full. The request is repeated after the timeout.
        if (!_workers.TryRun(this)) EndRun();
    }

    private void EndRun()
    {
        lock (_gate)
        {
            _running = false;
            local.EndOperation();
        }
    }

    void IBlockingWork.Run()
    {
        try
        {
            Work();
        }
        catch (Exception e) when (e is StorageException or IOException or UnauthorizedAccessException)
        {
            Drop();
            if (e is SnapshotException { Problem: SnapshotProblem.Damaged or SnapshotProblem.NotNewer or SnapshotProblem.Foreign })
                TryDiscard();
            EndRun();
            mailbox.Post(new SnapshotBroken(this, e));
            return;
        }

        lock (_gate)
        {
            EndRun();
            if (_chunks.IsEmpty && !_ask && !_drop) return;
        }

        Schedule();
    }

    private void Work()
    {
        while (true)
        {
            bool ask, restart, drop, discard;
            lock (_gate)
            {
                (ask, restart, drop, discard) = (_ask, _restart, _drop, _discard);
                _ask = _drop = _discard = false;
                if (ask) _restart = false;
            }

            if (drop)
            {
                Drop();
                if (discard) TryDiscard();
                if (!ask) return;
            }

            if (ask && !_complete) AskNow(restart);
            if (!_chunks.TryDequeue(out var answer)) break;
            NoteTaken(answer);
            try
            {
                if (!_complete && answer.Stream == _streamServed && _receiver is not null) Take(answer);
            }
            finally
            {
                answer.Release();
            }
        }

        if (_receiver is not null && !_complete && _received > _acknowledged) SendRequest();
    }

    private void AskNow(bool restart)
    {
        var receiver = _receiver ??= SnapshotReceiver.OpenOrBegin(Options());
        if (restart) receiver.StartOver();
        NoteProgress(receiver);
        if (receiver.IsComplete)
        {
            Verify();
            return;
        }

        (_received, _acknowledged) = (0, 0);
        SendRequest(newStream: true);
    }

    private void Take(SnapshotAnswer answer)
    {
        var bytes = answer.Chunk is ReceivedBytes received ? received.Bytes.Span : Copy(answer.Chunk!);
        var acceptance = _receiver!.Accept(bytes);
        _received += bytes.Length;
        NoteProgress(_receiver);
        switch (acceptance)
        {
            case SnapshotAcceptance.Taken or SnapshotAcceptance.Duplicate when !_receiver.HasSkipped:
                if (_received - _acknowledged >= AcknowledgeBytes) SendRequest();
                break;
            case SnapshotAcceptance.Complete:
                SendRequest(); // Lets the source stop throttling writes during the verification.
                Verify();
                break;
            default:
                // F2: a chunk is missing or files were skipped, so a new stream starts here. Another snapshot starts with its manifest.
                lock (_gate)
                {
                    _stream++;
                    _ask = true;
                    _restart |= acceptance == SnapshotAcceptance.Other;
                }

                break;
        }
    }

    /// <summary>Checks every byte while the old replica still serves (S17).</summary>
    private void Verify()
    {
        var options = Options();
        _receiver!.Dispose();
        _receiver = null;
        long received = _clock.Now;
        var manifest = SnapshotVerifier.Verify(options);
        _complete = true;
        mailbox.Post(new SnapshotFetched(this, manifest, options, received));
    }

    private void SendRequest(bool newStream = false)
    {
        Guid to;
        long commit;
        lock (_gate)
        {
            if (newStream) _streamServed = _stream;
            else if (_streamServed != _stream) return;
            (to, commit) = (_source, _commit);
        }

        _acknowledged = _received;
        services.Peers.Send(
            to, local.Shard, new SnapshotRequest(_streamServed, _receiver!.Snapshot ?? Guid.Empty, _receiver.Position, _received, commit));
    }

    private SnapshotReceiveOptions Options() => new()
    {
        Folder = local.Options.Folder,
        Shard = local.Shard,
        ClusterId = local.Options.ClusterId,
        RecoveryGeneration = local.Options.RecoveryGeneration,
        Environment = local.Options.Environment,
        OwnCommit = new Lsn(Interlocked.Read(ref _commit)),
        Fsync = local.Options.Fsync,
        SyncBytes = SyncBytes,
    };

    private void NoteProgress(SnapshotReceiver receiver)
    {
        Interlocked.Exchange(ref _bytesReceived, receiver.BytesReceived);
        Interlocked.Exchange(ref _bytesTotal, receiver.BytesTotal);
    }

    private void Drop()
    {
        try
        {
            // Lets the next attempt resume from here.
            _receiver?.Sync();
        }
        catch (Exception e) when (e is StorageException or IOException)
        {
            logger.Warning("a partial snapshot will resume from its last sync: {Cause}", e.Message);
        }

        _receiver?.Dispose();
        _receiver = null;
        while (_chunks.TryDequeue(out var answer))
        {
            NoteTaken(answer);
            answer.Release();
        }
    }

    /// <summary>Deletes the received data. A failure only wastes space.</summary>
    private void TryDiscard()
    {
        try
        {
            using var receiver = SnapshotReceiver.OpenOrBegin(Options());
            receiver.Cancel();
        }
        catch (Exception e) when (e is StorageException or IOException)
        {
            logger.Warning("a partial snapshot could not be deleted: {Cause}", e.Message);
        }
    }

    private static ReadOnlySpan<byte> Copy(RecordBytes chunk)
    {
        byte[] bytes = new byte[chunk.Length];
        chunk.CopyTo(bytes);
        return bytes;
    }
}

/// <summary>A snapshot is here, complete, durable and verified. To the shard, from the fetch's worker.</summary>
/// <param name="ReceivedAt">When its last byte was durable and it began to be verified, monotonic µs.</param>
internal sealed record SnapshotFetched(SnapshotFetch Fetch, SnapshotManifest Manifest, SnapshotReceiveOptions Options, long ReceivedAt)
    : IShardEvent;

/// <summary>The fetch's worker has failed.</summary>
internal sealed record SnapshotBroken(SnapshotFetch Fetch, Exception Cause) : IShardEvent;
