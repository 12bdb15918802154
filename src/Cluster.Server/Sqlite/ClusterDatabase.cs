using System.Diagnostics;
using Cluster.Server.PageLogHosting;
using Cluster.Server.PageLogs;
using Cluster.Server.Sqlite.Rows;
using Cluster.Server.Sqlite.Sql;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Sources;
using Cluster.Shards.Status;
using Cluster.Shards.Threads;
using Cluster.Sqlite.Capture;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Sqlite;

/// <summary>What a database needs to know of its node.</summary>
internal sealed record DatabaseNode(Guid Id, Func<Guid, bool> CanReach, PageLogWatch Watch)
{
    public static readonly TimeSpan DefaultReplicaInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Every commit would wait for a reader that was the writer.</summary>
    public Func<bool> IsReader { get; init; } = static () => false;

    /// <summary>Whether leadership avoids that node more than this one, as when its disk hangs.</summary>
    public Func<Guid, bool> IsImpaired { get; init; } = static _ => false;

    public Func<int> DatabaseCount { get; init; } = static () => 1;

    /// <summary>
    /// No event tells of a file that was deleted or overwritten, so each database looks this often. That is one look a second at most.
    /// </summary>
    public long RoundMillis => Math.Max(60, DatabaseCount()) * 1000L;

    /// <summary>The least time between two updates of a replica file for which no reader asks.</summary>
    public TimeSpan ReplicaInterval { get; init; } = DefaultReplicaInterval;

    /// <summary>How long the last sync of a reachable writer may make no progress.</summary>
    public TimeSpan ReleaseTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The same for a writer on an impaired node, which may never see the request.</summary>
    public TimeSpan ImpairedReleaseTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a node leads before it asks a working writer to release. That request cannot be taken back.</summary>
    public TimeSpan LeaderAge { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a planned move of the writer waits for an open transaction, such as a migration.</summary>
    public TimeSpan TransactionTimeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How long a free lease is left to the shard's leader.</summary>
    public TimeSpan VacancyTimeout { get; init; } = TimeSpan.FromSeconds(5);
}

/// <summary>
/// One database on one node. It keeps the replica file current and decides when this node is the writer (docs/design/page-log.md).
/// Invariants:
///   I1 a writer file begins as the standby copy at exactly the position at which its lease began;
///   I2 a writer file serves one lease and is never read into the log again;
///   I3 a node that cannot prepare a writer leaves the lease free, and any other node takes it;
///   I4 no lease begins for a database that is deleted.
/// </summary>
internal sealed class ClusterDatabase : IAsyncDisposable
{
    /// <summary>The least time between two wake-ups by commits, and the pause of a step that waits for a timeout or a link.</summary>
    private static readonly TimeSpan StepInterval = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan StandbyInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan BackfillAfter = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RestAfterFailures = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan KeepingTimeout = TimeSpan.FromSeconds(2);

    private readonly DatabaseContext _database;
    private readonly DatabaseNode _node;
    private readonly CancellationTokenSource _stop = new();
    private readonly DatabaseFollower _replica;
    private readonly ReplicaPace _pace;
    private readonly RepeatedStep _following;
    private readonly RepeatedStep _leasing;
    private readonly WokenStep _followStep, _leaseStep, _lookStep;
    private readonly PageLogFollower _commits;
    private readonly ChangeSignal _replicaUpdated = new();
    private readonly Lock _adoption = new();
    private readonly LocalHead _head;
    private volatile DatabaseWriter? _writer;
    private volatile string? _loss;
    private volatile bool _hasStoodBy;
    private DatabaseFollower? _standby;

    /// <summary>Of the standby file, and then of the writer file that it becomes.</summary>
    private PageChecksums? _checksums;
    private bool _hasAdopted;
    private long _standbyUpdatedAt;
    private (long Generation, long Revision, long At) _requested;
    private (long Generation, long At) _vacancy = (-1, 0);
    private (int Count, long At) _failedTakeovers;

    /// <summary>The last leadership that this node has been seen to have, and since when.</summary>
    private (int Shard, long Term, long At)? _leadership;

    public ClusterDatabase(DatabaseContext database, DatabaseNode node)
    {
        (_database, _node, _head) = (database, node, new LocalHead(database));
        _replica = new DatabaseFollower(database, database.Folder.Replica);
        _pace = new ReplicaPace(node.ReplicaInterval);
        _following = new RepeatedStep("updating the replica file", database.Logger);
        _leasing = new RepeatedStep("preparing the writer", database.Logger);
        _followStep = new(() => _following.Run(FollowLog, StepInterval, _stop.Token));
        _leaseStep = new(() => _leasing.Run(Step, StepInterval, _stop.Token));
        _lookStep = new(LookAtFiles);
        _lookStep.Wake(TimeSpan.FromMilliseconds(Random.Shared.NextInt64(node.RoundMillis / 2, node.RoundMillis)));
        _commits = node.Watch.Follow(database.Log, database.FindShard, StepInterval, Wake);
    }

    public string Name => _database.Name;

    public string Id => _database.Id;

    public PageLog Log => _database.Log;

    public int Shard => _database.Shard.Shard;

    /// <summary>The newest that this node has seen.</summary>
    public PageLogHead Head => _writer?.Head is { } own && own.Revision > _head.Current.Revision ? own : _head.Current;

    public DatabaseWriter? Writer => _writer;

    public LockUsage LockUsage => _database.LockUsage;

    public string ReplicaPath => _database.Folder.Replica;

    public string WorkFolder => _database.Folder.Work;

    public string ReplicaToken => _database.Folder.ReplicaToken;

    public long ReplicaPosition => _replica.Position;

    public long ReplicaOpening => _replica.Opening;

    public string? Problem => _leasing.Problem ?? _writer?.Problem ?? _following.Problem ?? _replica.Delay
        ?? (Head.Holder is var holder && (holder == _node.Id || _node.CanReach(holder))
            ? null
            : $"no writer is reachable; shard {Shard} needs a leader");

    /// <summary>Set while this node cannot read the log, and no other has had a file with which to become the writer.</summary>
    public string? Loss => Head.Holder == Guid.Empty ? _loss : null;

    /// <summary>False for one that is closed because it was deleted.</summary>
    public bool IsKept { get; set; } = true;

    /// <summary>It could not yet serve reads, or become the writer. Neither waiting nor a restart helps with a loss.</summary>
    public bool IsRebuilding => !(_replica.HasCaughtUp && (_hasStoodBy || _node.IsReader())) && Loss is null;

    /// <summary>0 while there is no standby file, or it has no transaction yet.</summary>
    public long StandbyPosition => _standby?.Position ?? 0;

    private bool Leads => _database.Shard.State == ShardState.Leading;

    /// <summary>It has begun leases that it could not serve, and lets the other nodes go first.</summary>
    private bool Rests => _failedTakeovers.Count > 1 && Stopwatch.GetElapsedTime(_failedTakeovers.At) < RestAfterFailures;

    /// <summary>For a reader that takes the replica file only while that is current.</summary>
    public bool CheckReplica(PageLogHead head)
    {
        _pace.NoteWatcher();
        if (_replica.Has(head)) return true;
        _followStep.Wake();
        return false;
    }

    /// <summary>Like <see cref="Wake"/>, and the replica file is updated without a pause.</summary>
    public void Refresh()
    {
        _pace.EndPause();
        Wake();
    }

    /// <summary>The log, the shard's leader, the node's role or a file may have changed.</summary>
    public void Wake()
    {
        _head.Outdate();
        WakeSteps();
    }

    /// <summary>Follows its log for a request, which may outlast this object.</summary>
    public PageLogFollower Follow() => _node.Watch.Follow(Log, _database.FindShard, StepInterval);

    public async Task AwaitReplicaAsync(long position, CancellationToken cancellation)
    {
        if (ReplicaPosition >= position) return;
        _pace.BeginWait();
        try
        {
            Wake();
            for (var updated = _replicaUpdated.Next; ReplicaPosition < position; updated = _replicaUpdated.Next)
                await updated.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            _pace.EndWait();
        }
    }

    /// <summary>Learns of the slots that exist now. If this node is the writer, it then lists its commits for them.</summary>
    public async Task StartListingAsync(TimeSpan patience)
    {
        await _database.Demand.RefreshAsync().ConfigureAwait(false);
        if (_writer is { } writer) await writer.AwaitUnlistedAsync(patience).ConfigureAwait(false);
    }

    /// <summary>Blocks. The replica file must have that head.</summary>
    public RowCopy OpenCopy(PageLogHead head, SlotSource source)
    {
        var (reader, position) = _replica.BeginRead(head);
        return new(reader, position, source, WorkFolder);
    }

    public async ValueTask DisposeAsync()
    {
        _commits.Dispose();
        await _stop.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_followStep.StopAsync(), _leaseStep.StopAsync(), _lookStep.StopAsync()).ConfigureAwait(false);
        await RepeatedStep.OnOwnThread(() =>
        {
            var writer = _writer;
            writer?.Release(_node.ReleaseTimeout);
            new RepeatedStep("closing the writer", _database.Logger).TryRun(EndWriter, CancellationToken.None);
            using var limit = new CancellationTokenSource(KeepingTimeout);
            if (IsKept) new RepeatedStep("keeping the copies", _database.Logger).TryRun(() => Keep(writer, limit.Token), limit.Token);
            _standby?.Dispose();
            _checksums?.Dispose();
            _replica.Dispose();
        }).ConfigureAwait(false);
        _stop.Dispose();
    }

    private void WakeSteps()
    {
        _followStep.Wake();
        _leaseStep.Wake();
    }

    private TimeSpan? LookAtFiles()
    {
        WakeSteps();
        _writer?.LookAtFiles();
        return TimeSpan.FromMilliseconds(_node.RoundMillis);
    }

    private TimeSpan? FollowLog()
    {
        AdoptOnce();
        var head = _head.Refresh(_stop.Token);
        if (_pace.Pause is { } pause) return pause;
        long before = _replica.Position;
        _replica.Follow(head, _stop.Token);
        if (_replica.Position != before) _pace.NoteUpdate();
        _replicaUpdated.Raise();
        if (_replica.Position != before) return BackfillAfter;
        _replica.Backfill();
        return null;
    }

    /// <summary>Returns when to run again. Null while only a change of the log, the node's role or the writer gives it work.</summary>
    private TimeSpan? Step()
    {
        if (_writer is not { } writer)
        {
            if (!_node.IsReader() || Leads) return StandBy();
            FreeUnservedLease();
            return _head.Current.Holder == _node.Id ? StepInterval : null;
        }

        var head = _head.Refresh(_stop.Token);
        if (_head.ReleaseRequested == writer.Head.Generation) writer.BeginRelease(_node.TransactionTimeout);
        if (!writer.Ended.IsCompleted && head.Generation <= writer.Head.Generation) return null;
        EndWriter();
        return StepInterval;
    }

    private TimeSpan? StandBy()
    {
        try
        {
            AdoptOnce();
            _standby ??= CreateStandby();
            var head = _head.Refresh(_stop.Token);
            bool goesFirst = Leads && !Rests;
            if (!goesFirst) FreeUnservedLease();
            if (!goesFirst && Stopwatch.GetElapsedTime(_standbyUpdatedAt) < StandbyInterval) return StepInterval;
            _standby.Follow(head, _stop.Token);
            (_standbyUpdatedAt, _loss) = (Stopwatch.GetTimestamp(), null);
            bool isCurrent = _standby.HasCaughtUp;
            if (goesFirst ? !LeavesWriter(head) && !IsReleasePending(head) : IsLeftFree(head)) TakeOver();
            _hasStoodBy |= isCurrent || _writer is not null;
            return Leads || head.Holder == Guid.Empty || head.Holder == _node.Id ? StepInterval : null;
        }
        catch (Exception e) when (e is not (PageLogException or OperationCanceledException))
        {
            FreeUnservedLease(); // I3
            bool isAbandoned = IsLeftFree(_head.Current) && Stopwatch.GetElapsedTime(_vacancy.At) >= 3 * _node.VacancyTimeout;
            var cause = e.GetBaseException();
            _loss = isAbandoned && cause is PageLogException { Problem: PageLogProblem.Unreadable } ? cause.Message : null;
            throw;
        }
    }

    /// <summary>Takes over the copies that a clean stop has kept, before either is updated.</summary>
    private void AdoptOnce()
    {
        lock (_adoption)
        {
            if (_hasAdopted) return;
            var kept = KeptCopies.Find(_database, _stop.Token);
            _hasAdopted = true;
            File.Delete(_database.Folder.KeptNote);
            if (kept is null) return;

            // The standby file of a writer has become its writer file (I2).
            bool hasReplica;
            using (var standby = File.Exists(_database.Folder.Standby) ? null : File.Create(_database.Folder.Standby, 1 << 16))
                hasReplica = _replica.TryAdopt(kept, standby, _stop.Token);
            var follower = CreateStandby(isEmptied: false);
            if (follower.TryAdopt(kept, alsoTo: null, _stop.Token)) _standby = follower;
            int intact = (hasReplica ? 1 : 0) + (_standby is null ? 0 : 1);
            _database.Logger.LogInformation("{Count} of 2 copies are intact at transaction {Position}", intact, kept.Position);
        }
    }

    /// <summary>Brings the replica file to the state of which the checksums are known, and notes that state.</summary>
    private void Keep(DatabaseWriter? former, CancellationToken limit)
    {
        if (former is null ? _standby is not { Position: > 0 } : !former.HasSyncedLast) return;
        _head.Outdate();
        var head = former?.Head ?? _head.Refresh(limit);
        _standby?.Follow(head, limit);
        _replica.Follow(head, limit);
        var (clearedIn, position) = _standby is null ? (head.ClearedIn, head.Position) : (_standby.ClearedIn, _standby.Position);
        if (KeptCopies.TimeOf(Log.Local, position, limit) is { } millis)
            new KeptCopies(clearedIn, position, millis, _checksums!.Digest).Write(_database.Folder.KeptNote);
    }

    private DatabaseFollower CreateStandby(bool isEmptied = true)
    {
        _database.Folder.Create();
        _database.Folder.DeleteWriterFiles(); // I2
        if (isEmptied) File.Delete(_database.Folder.Standby);
        _checksums?.Dispose();
        _checksums = PageChecksums.CreateTemporary(_database.Folder.Work);
        return new DatabaseFollower(_database, _database.Folder.Standby, _checksums);
    }

    /// <summary>Ends a lease that is left from a crash or a failed writer. Only the leader judges that of another node.</summary>
    private void FreeUnservedLease()
    {
        if (!IsUnserved(_head.Refresh(_stop.Token))) return;
        var head = _database.Log.ReadHeadAsync(_stop.Token).Await();
        if (IsUnserved(head)) PageLogWriter.TryAcquireAsync(_database.Log, Guid.Empty, head.Generation, _stop.Token).Await()?.Dispose();

        bool IsUnserved(PageLogHead at) => at.Holder == _node.Id || (Leads && at.Holder != Guid.Empty && !_node.CanReach(at.Holder));
    }

    private bool IsLeftFree(PageLogHead head)
    {
        if (head.Holder != Guid.Empty) return false;
        if (_vacancy.Generation != head.Generation) _vacancy = (head.Generation, Stopwatch.GetTimestamp());
        return Stopwatch.GetElapsedTime(_vacancy.At) / (Rests ? 2 : 1) >= _node.VacancyTimeout;
    }

    private void TakeOver()
    {
        // This read needs a quorum, so a deposed leader steps down before it disturbs the writer.
        var head = _database.Log.ReadHeadAsync(_stop.Token).Await();
        var catalog = new DatabaseCatalog(Log.Keys).ReadAsync(local: false, _stop.Token).Await();
        if (catalog.IdOf(Name) != Id) return; // I4
        if (Leads && !Rests ? LeavesWriter(head) || AwaitsRelease(head) : !IsLeftFree(head)) return;
        var lifetime = new CancellationTokenSource();
        PageLogWriter? lease = null;
        try
        {
            using (_stop.Token.Register(lifetime.Cancel))
                lease = PageLogWriter.TryAcquireAsync(_database.Log, _node.Id, head.Generation, lifetime.Token).Await();
            if (lease is null) return;

            // In this order, because a failure after the promotion costs the standby copy.
            var reservedKeys = _database.Log.ReadReservedKeysAsync(_stop.Token).Await();
            _database.Demand.RefreshAsync().WaitAsync(_stop.Token).Await();
            PromoteStandby(lease.Head);
            long position = lease.Head.Position;
            _writer = new DatabaseWriter(_database, _checksums!, lease, reservedKeys, lifetime);
            _writer.Ended.ContinueWith(_ => _leaseStep.Wake(), TaskScheduler.Default);
            _failedTakeovers = default;
            _database.Logger.LogInformation("this node is the writer after transaction {Position}", position);
        }
        finally
        {
            if (_writer is null)
            {
                if (lease is not null) _failedTakeovers = (_failedTakeovers.Count + 1, Stopwatch.GetTimestamp());
                lease?.Dispose();
                lifetime.Dispose();
            }
        }
    }

    /// <summary>A writer that works stays until this node has led for a while, because each move is a pause.</summary>
    private bool LeavesWriter(PageLogHead head)
    {
        var shard = _database.Shard;
        long term = shard.Leadership.Term;
        if (_leadership?.Shard != shard.Shard || _leadership?.Term != term) _leadership = (shard.Shard, term, Stopwatch.GetTimestamp());
        bool works = head.Holder != _node.Id && _node.CanReach(head.Holder) && !_node.IsImpaired(head.Holder);
        return works && Stopwatch.GetElapsedTime(_leadership!.Value.At) < _node.LeaderAge;
    }

    private bool HasTimeToRelease(PageLogHead head) =>
        Stopwatch.GetElapsedTime(_requested.At) < (_node.IsImpaired(head.Holder) ? _node.ImpairedReleaseTimeout : _node.ReleaseTimeout);

    /// <summary>The holder was asked at this head, and still has time. That needs no read of the log.</summary>
    private bool IsReleasePending(PageLogHead head) =>
        (_requested.Generation, _requested.Revision) == (head.Generation, head.Revision) && _node.CanReach(head.Holder)
        && HasTimeToRelease(head);

    private bool AwaitsRelease(PageLogHead head)
    {
        if (head.Holder == _node.Id || !_node.CanReach(head.Holder)) return false;
        if (_requested.Generation != head.Generation) _database.Log.RequestReleaseAsync(head.Generation, _stop.Token).Await();
        else if (_requested.Revision == head.Revision) return HasTimeToRelease(head);
        _requested = (head.Generation, head.Revision, Stopwatch.GetTimestamp());
        return true;
    }

    private void PromoteStandby(PageLogHead head)
    {
        _standby!.Follow(head, _stop.Token);
        long position = _standby.Position;
        _standby.Dispose();
        _standby = null;
        if (position != head.Position) throw new IOException($"the standby copy is at transaction {position}, not {head.Position}"); // I1
        string path = _database.Folder.WriterFile(DatabaseFolder.LeaseOf(head));
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        if (position > 0) File.Move(_database.Folder.Standby, path);
    }

    private void EndWriter()
    {
        if (_writer is not { } writer) return;
        _writer = null;
        writer.Dispose();
        _database.Logger.LogInformation("lease {Lease} has ended", writer.Lease);
        _database.Folder.DeleteWriterFiles();
    }
}
