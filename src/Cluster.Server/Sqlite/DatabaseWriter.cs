using System.Diagnostics;
using Cluster.Server.PageLogs;
using Cluster.Server.Sqlite.Rows;
using Cluster.Server.Sqlite.Sql;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Status;
using Cluster.Shards.Threads;
using Cluster.Sqlite.Capture;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Sqlite;

/// <summary>One lease of a database on this node: syncs on request, compacts, and releases the lease when asked.</summary>
internal sealed class DatabaseWriter : IDisposable
{
    /// <summary>The pause after a sync that has failed, or has left a checkpoint or an audit to do.</summary>
    private static readonly TimeSpan UnsettledPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ShutdownPatience = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReleasePoll = TimeSpan.FromMilliseconds(25);

    private readonly PageLogWriter _lease;
    private readonly CancellationTokenSource _lifetime;
    private readonly ChangeShipper _shipper;
    private readonly SyncRequests _requests = new();
    private readonly RepeatedStep _sync;
    private readonly RepeatedStep _compaction;
    private readonly WokenStep _syncing;
    private readonly WokenStep _compacting;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly DatabaseContext _database;
    private readonly ILogger _log;
    private volatile bool _isFinishing;
    private bool _closesWal;

    /// <summary>When a release stops waiting for an open transaction.</summary>
    private long _releaseBy = long.MaxValue;
    private long _progressAt;

    /// <summary>When the shard first refused the sync under way.</summary>
    private long? _refusedAt;

    /// <param name="lifetime">Cancels the changes of the lease. This object disposes both.</param>
    public DatabaseWriter(
        DatabaseContext database, PageChecksums checksums, PageLogWriter lease, IReadOnlyDictionary<long, long> reservedKeys,
        CancellationTokenSource lifetime)
    {
        (_database, _lease, _lifetime, _log) = (database, lease, lifetime, database.Logger);
        Keys = new ReservedKeys(lease, reservedKeys);
        lease.IsThrottled = () => IsThrottled;
        Lease = DatabaseFolder.LeaseOf(lease.Head);
        Path = database.Folder.WriterFile(Lease);
        _shipper = new ChangeShipper(Path, checksums, lease, database.Folder)
        {
            OnProgress = ReportProgress, AwaitQuorum = AwaitQuorum, KeepsSteps = database.KeepsSteps,
            Lists = () => Rows!.Commits, HasSlot = () => database.Demand.Current is not null,
        };
        try
        {
            Sql = new SqlService(database, this, new FileStates(Path, lease.Head), lifetime.Token);
            Rows = new RowCapture(database.Demand, Sql.States, _log);
        }
        catch
        {
            _shipper.Dispose();
            throw;
        }

        _sync = new RepeatedStep("the sync", _log);
        _compaction = new RepeatedStep("compaction", _log);
        var compaction = new DatabaseCompaction(database, lease);
        _compacting = new(() => _compaction.Run(
            () => WhileLeased(() => compaction.Run(lifetime.Token)), database.Settings.CompactionInterval, lifetime.Token));
        _syncing = new(Run);
        _compacting.Wake(database.Settings.CompactionInterval);
        _ = SyncAsync();
    }

    public string Lease { get; }

    public string Path { get; }

    public SqlService Sql { get; }

    public ReservedKeys Keys { get; }

    public RowCapture Rows { get; }

    public Receipts Receipts => _shipper.Receipts;

    public PageLogHead Head => _lease.Head;

    public string? Problem => _lease.Problem ?? _sync.Problem ?? _compaction.Problem;

    /// <inheritdoc cref="CommitGate.Refusal"/>
    public string? Refusal => _database.Gate.Refusal;

    /// <inheritdoc cref="CommitGate.IsThrottled"/>
    public bool IsThrottled => _database.Gate.IsThrottled;

    public bool IsReleasing => Volatile.Read(ref _releaseBy) != long.MaxValue;

    public bool IsEnding => _isFinishing || _lifetime.IsCancellationRequested;

    public Task Ended => _ended.Task;

    /// <summary>Once it has ended: its last sync has succeeded, so the log has all that was captured.</summary>
    public bool HasSyncedLast { get; private set; }

    /// <inheritdoc cref="SyncRequests.RequestAsync"/>
    public Task<long?> SyncAsync(bool isForWrite = false)
    {
        var request = _requests.RequestAsync(isForWrite);
        _syncing.Wake();
        return request;
    }

    /// <summary>For a call that awaits the result next. Its thread then makes the sync, which saves waking another.</summary>
    public Task<long?> SyncForCallAsync(bool isForWrite)
    {
        var request = _requests.RequestAsync(isForWrite);
        if (!SqlThreads.TryLend(_syncing.RunHere)) _syncing.Wake();
        return request;
    }

    /// <summary>Returns when the commits that are not listed as the slots want are in the log, or after that time.</summary>
    public async Task AwaitUnlistedAsync(TimeSpan patience)
    {
        if (Rows.Wanted != _database.Demand.Current) await Sql.AwaitTurnsAsync(patience).ConfigureAwait(false);
        await ((Task)SyncAsync()).WaitAsync(patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <inheritdoc cref="PageLogWriter.StoreBatonsAsync"/>
    public Task StoreBatonsAsync(Func<long[]> ids) => _lease.StoreBatonsAsync(ids);

    /// <inheritdoc cref="PageLog.AwaitAdmissionAsync"/>
    public Task AwaitAdmissionAsync(CancellationToken cancellation) => _database.Log.AwaitAdmissionAsync(cancellation);

    /// <summary>A sync notices files that were deleted or overwritten. This one also frees a descriptor that only commits need.</summary>
    public void LookAtFiles()
    {
        Volatile.Write(ref _closesWal, true);
        _syncing.Wake();
    }

    /// <param name="patience">For this long the writer serves on while a transaction holds the write lock.</param>
    public void BeginRelease(TimeSpan patience)
    {
        long end = Environment.TickCount64 + (long)patience.TotalMilliseconds;
        if (end >= _releaseBy) return;
        Volatile.Write(ref _releaseBy, end);
        _ = SyncAsync();
    }

    /// <summary>Blocks until the lease is released, or the last sync has made no progress for that long.</summary>
    public void Release(TimeSpan timeout)
    {
        BeginRelease(ShutdownPatience);
        long revision = Head.Revision;
        while (!Ended.Wait(timeout) && revision != Head.Revision) revision = Head.Revision;
    }

    public void Dispose()
    {
        _lifetime.Cancel();
        _ = SyncAsync();
        Ended.Await();
        Task.WaitAll(_syncing.StopAsync(), _compacting.StopAsync());
        Sql.Dispose();
        _shipper.Dispose();
        Keys.Dispose();
        _lease.Dispose();
        _lifetime.Dispose();
    }

    private TimeSpan? Run()
    {
        if (Ended.IsCompleted) return null;
        TimeSpan? pause = null;
        if (!IsEnding)
        {
            _requests.Take();
            bool isSettled = _sync.TryRun(() => WhileLeased(Step), _lifetime.Token) && _shipper.IsSettled;
            pause = IsReleasing ? ReleasePoll : isSettled ? null : UnsettledPause;
        }

        if (!IsEnding) return pause;
        _requests.Close();
        _ended.SetResult();
        return null;
    }

    private void Step()
    {
        // A commit that still follows the last sync is never acknowledged, and ends with the file.
        bool endsQuietly = IsReleasing && Sql.IsQuiet;
        _isFinishing = endsQuietly || Environment.TickCount64 >= Volatile.Read(ref _releaseBy);
        try
        {
            Sync();
            _refusedAt = null;
        }
        catch (PageLogException e) when (e.Problem == PageLogProblem.Refused && Head.Position > 0)
        {
            _refusedAt ??= Environment.TickCount64;
            if (Refusal is null && Environment.TickCount64 - _refusedAt < WriteRefusal.PatienceMillis) throw;
            GiveUpFile(e.Message);
            return;
        }

        if (_isFinishing)
        {
            HasSyncedLast = true;
            if (endsQuietly) Keys.ReturnUnusedAsync().Await();
            _lease.ReleaseAsync().Await();
            return;
        }

        ReportProgress();
        _shipper.CheckpointIfDue();
        if (Interlocked.Exchange(ref _closesWal, false)) _shipper.CloseWal();
    }

    /// <summary>The file is ahead of the log, so it can serve no read. The lease's end lets the notes show each call's outcome.</summary>
    private void GiveUpFile(string cause)
    {
        _log.LogWarning("the writer gives up the commits that are not in the log, and starts again from there: {Cause}", cause);
        _database.Gate.Remember(cause);
        _isFinishing = true;
        _lease.ReleaseAsync().Await();
    }

    /// <summary>A statement may have changed nothing only because the file is stale. So every answer needs a quorum.</summary>
    private void Sync()
    {
        long before = Head.Position;
        uint commits = Sql.States.Current.GetValueOrDefault();
        _shipper.Sync();
        Sql.States.NoteSync(commits, Head.Position);
        if (Head.Position != before) _compacting.Wake(_database.Settings.CompactionInterval);
        if (_requests.HasTaken && Head.Position == before) AwaitQuorum(() => _lease.ConfirmAsync(_requests.HasTakenWrite));
        _requests.Answer(Head.Position);
    }

    /// <summary>
    /// The reply for a lone request wakes this thread directly. That for several queues in the runtime's pool, behind the requests that
    /// have arrived meanwhile, so that those join the next sync.
    /// </summary>
    private void AwaitQuorum(Func<Task> change)
    {
        if (_requests.TakenCount > 1) change().Await();
        else BlockingCall.Run(change);
    }

    /// <summary>Encoding or awaiting a large transaction commits nothing for a while, which would look like a stall.</summary>
    private void ReportProgress()
    {
        if (!IsReleasing || Stopwatch.GetElapsedTime(_progressAt) < ProgressInterval) return;
        _lease.TouchAsync().Await();
        _progressAt = Stopwatch.GetTimestamp();
    }

    /// <summary>Ends the writer on a failure that no retry can fix.</summary>
    private void WhileLeased(Action step) => WhileLeased(() =>
    {
        step();
        return null;
    });

    private TimeSpan? WhileLeased(Func<TimeSpan?> step)
    {
        try
        {
            return step();
        }
        catch (Exception e)
            when (e is InvalidDataException or SqliteException { IsDamage: true } or PageLogException { Problem: PageLogProblem.LeaseLost })
        {
            if (Head.Holder != Guid.Empty) _log.LogWarning("the writer stops: {Cause}", e.Message);
            _lifetime.Cancel();
            _ = SyncAsync();
            return null;
        }
    }
}
