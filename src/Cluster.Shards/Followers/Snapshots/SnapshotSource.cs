using Cluster.Platform.Threading;
using Cluster.Shards.Replica;
using Cluster.Storage.Snapshots;
using Cluster.Storage.Store;

namespace Cluster.Shards.Followers.Snapshots;

/// <summary>
/// The snapshots that this replica sends, one per receiver. Only a leader starts one. It continues after the leadership ends, because its
/// content is committed.
/// </summary>
/// <remarks>
/// Invariants:
/// Q1 The log is pinned before the snapshot's files are held (S14). The pin ends when the receiver acknowledges the snapshot's end to any
/// leader or is removed, after <see cref="SilenceMicros"/> without a request, or when it holds more than `cluster.wal-keep-bytes`.
/// Q2 A crash of the source leaves nothing behind. The receiver gets Gone and asks for a new snapshot.
/// Q3 A receiver numbers its streams from its clock, which can go back at a restart. So a lower number replaces a silent stream.
/// </remarks>
internal sealed class SnapshotSource(
    int shard, ShardServices services, ShardStore store, ReplicaCore core, long keepBytes, long recoveryGeneration, IShardMailbox mailbox,
    IShardLogger logger) : ReplicaPart
{
    /// <summary>A receiver that sends nothing for this long must start over.</summary>
    private const long SilenceMicros = 600_000_000;

    /// <summary>A receiver that sends nothing for this long throttles no writes. It is unreachable or is verifying its copy.</summary>
    private const long PaceSilenceMicros = 5_000_000;

    /// <summary>Q3. Less than the interval at which a receiver repeats its request.</summary>
    private const long StreamSilenceMicros = 1_000_000;

    private readonly List<SnapshotSession> _sessions = [];
    private long _bytesSentBefore;

    public int Count => _sessions.Count;

    public override bool IsBusy => Count > 0;

    /// <summary>Snapshots that were installed by their receivers.</summary>
    public long Served { get; private set; }

    /// <summary>Bytes of snapshots that went out, repetitions included.</summary>
    public long BytesSent
    {
        get
        {
            long sent = _bytesSentBefore;
            foreach (var session in _sessions) sent += session.BytesSent;
            return sent;
        }
    }

    public override long DueAt
    {
        get
        {
            long due = long.MaxValue;
            foreach (var session in _sessions) due = Math.Min(due, session.DueAt);
            return due;
        }
    }

    public void Receive(Guid from, SnapshotRequest request, long now)
    {
        var session = Find(from);
        if (session is null)
        {
            if (request.Snapshot != Guid.Empty) Answer(from, request, SnapshotOutcome.Gone);
            else if (!core.IsLeading || !core.Configuration.TryFind(from, out _)) Answer(from, request, SnapshotOutcome.NotLeader);
            else Begin(from, request, now);
            return;
        }

        if (request.Stream < session.Stream && now - session.HeardAt < StreamSilenceMicros) return;
        session.HeardAt = now;
        session.ReceiverCommit = request.Commit;
        if (session.Lease is { } lease && request.Snapshot == Guid.Empty
            && (lease.Pin.IsRevoked || lease.Manifest.Last.Value <= request.Commit))
        {
            // The log after this snapshot is released, or the receiver is already past it.
            End(session);
            Receive(from, request, now);
        }
        else if (!session.Request(request))
        {
            Answer(from, request, SnapshotOutcome.Gone);
        }
    }

    /// <summary>The snapshot's end was found, or there is none.</summary>
    public void Ready(SnapshotReady ready, long now)
    {
        var session = ready.Session;
        if (!_sessions.Contains(session))
        {
            ready.Lease?.Dispose();
            return;
        }

        if (ready.Failure is { } failure)
        {
            logger.Error(failure, "a snapshot for {Node} could not be started", session.To);
            services.Peers.Send(session.To, shard, new SnapshotAnswer(ready.Stream, SnapshotOutcome.Failed));
            End(session);
        }
        else if (ready.Lease is not { } lease || lease.Manifest.Last.Value <= session.ReceiverCommit)
        {
            ready.Lease?.Dispose();
            services.Peers.Send(session.To, shard, new SnapshotAnswer(ready.Stream, SnapshotOutcome.NotYet));
            End(session);
        }
        else
        {
            logger.Info("sends {Node} a snapshot that ends with LSN {Lsn}: {Files} files, {Bytes} bytes; the log is kept from there on, "
                + "up to {KeepBytes} bytes", session.To, lease.Manifest.Last.Value, lease.Manifest.Files.Count, lease.Bytes, keepBytes);
            core.SnapshotBegan(session.To, lease.Manifest.Last);
            session.HeardAt = now;
            session.Open(lease);
        }
    }

    public void Failed(SnapshotFailed failed)
    {
        if (!_sessions.Contains(failed.Session)) return;
        logger.Error(failed.Cause, "the snapshot for {Node} cannot be read", failed.Session.To);
        End(failed.Session);
    }

    /// <summary>The session ends when its receiver has made the snapshot's last record durable.</summary>
    public void Acknowledged(Guid from, Lsn durable, long now)
    {
        if (_sessions.Count == 0 || Find(from) is not { Lease: { } lease } session || durable < lease.Manifest.Last) return;
        logger.Info("{Node} has installed the snapshot that ends with LSN {Lsn}: {BytesSent} bytes sent, {Millis} ms",
            from, lease.Manifest.Last.Value, session.BytesSent, (now - session.BeganAt) / 1000);
        Served++;
        End(session);
    }

    public override void Tick(long now)
    {
        for (int i = _sessions.Count - 1; i >= 0; i--)
        {
            var session = _sessions[i];
            if (now - session.HeardAt > SilenceMicros)
            {
                logger.Warning("{Node} has not asked for its snapshot for {Seconds} s; abandoning it",
                    session.To, SilenceMicros / 1_000_000);
                End(session);
            }
            else if (!IsNeeded(session))
            {
                logger.Info("{Node} no longer needs its snapshot", session.To);
                End(session);
            }
            else if (now >= session.DueAt)
            {
                session.Schedule();
            }
        }
    }

    /// <summary>Of the transfers that may slow writes, the one with the most bytes left. Null if there is none.</summary>
    public TransferPace? PaceAt(Configuration members, long now)
    {
        TransferPace? slowest = null;
        foreach (var session in _sessions)
        {
            if (!MaySlowWrites(session, members, now) || slowest?.BytesLeft >= session.BytesLeft) continue;
            long held = session.Lease!.Pin.BytesHeld;
            slowest = new TransferPace(session.BytesLeft, held < keepBytes / 2 ? long.MaxValue : keepBytes - held);
        }

        return slowest;
    }

    public override void Stop(long now)
    {
        foreach (var session in _sessions) session.End();
        _sessions.Clear();
    }

    /// <summary>The only way in which a replica outside the fastest majority can slow writes. A reader never does (R20).</summary>
    private static bool MaySlowWrites(SnapshotSession session, Configuration members, long now) => !members.IsReader(session.To)
        && session is { Lease.Pin.IsRevoked: false, BytesLeft: > 0 } && now - session.HeardAt <= PaceSilenceMicros;

    private SnapshotSession? Find(Guid node)
    {
        foreach (var session in _sessions)
        {
            if (session.To == node) return session;
        }

        return null;
    }

    /// <summary>Only the leader gets acknowledgements. A former one learns of the receiver's progress from its slot.</summary>
    private bool IsNeeded(SnapshotSession session)
    {
        if (!core.Configuration.TryFind(session.To, out var member)) return false;
        if (core.IsLeading || session.Lease is not { } lease) return true;
        foreach (var slot in store.ReplicationSlots.Committed.Slots)
        {
            if (slot.Node == member.Node && slot.Incarnation == member.Incarnation && slot.Confirmed.Flushed >= lease.Manifest.Last)
                return false;
        }

        return true;
    }

    private void Begin(Guid to, SnapshotRequest request, long now)
    {
        var session = new SnapshotSession(shard, to, services, mailbox) { HeardAt = now, BeganAt = now, ReceiverCommit = request.Commit };
        session.Request(request);
        var start = store.BeginSnapshot(new SnapshotOptions { PinBytesMax = keepBytes, RecoveryGeneration = recoveryGeneration }); // Q1
        if (services.Transfers.Workers.TryRun(new SnapshotCompletion(start, session, request.Stream, mailbox)))
        {
            _sessions.Add(session);
            return;
        }

        start.Dispose();
        Answer(to, request, SnapshotOutcome.NotYet);
    }

    private void End(SnapshotSession session)
    {
        session.End();
        _sessions.Remove(session);
        _bytesSentBefore += session.BytesSent;
        core.SnapshotEnded(session.To);
    }

    private void Answer(Guid to, SnapshotRequest request, SnapshotOutcome outcome) =>
        services.Peers.Send(to, shard, new SnapshotAnswer(request.Stream, outcome));
}

/// <summary>Finds a snapshot's end on a worker. Comes back to the shard as <see cref="SnapshotReady"/>.</summary>
internal sealed class SnapshotCompletion(SnapshotStart start, SnapshotSession session, long stream, IShardMailbox mailbox) : IBlockingWork
{
    public void Run()
    {
        SnapshotLease? lease = null;
        Exception? failure = null;
        try
        {
            lease = start.Complete();
        }
        catch (Exception e) when (e is StorageException or IOException or ObjectDisposedException)
        {
            failure = e;
        }

        mailbox.Post(new SnapshotReady(session, stream, lease, failure));
    }
}

/// <summary>A lease, or null: there is nothing to make a snapshot of yet.</summary>
internal sealed record SnapshotReady(SnapshotSession Session, long Stream, SnapshotLease? Lease, Exception? Failure) : IShardEvent;
