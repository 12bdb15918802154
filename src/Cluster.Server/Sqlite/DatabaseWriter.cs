using System.Diagnostics;
using Cluster.Actors.PageLogs;
using Cluster.Server.PageLogs;
using Cluster.Server.Sqlite.Sql;
using Cluster.Sqlite.Capture;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Sqlite;

/// <summary>One lease of a database on this node: syncs on request and by interval, compacts, and releases the lease when asked.</summary>
internal sealed class DatabaseWriter : IDisposable
{
    /// <summary>How long before a release the applications can collect the acknowledgements of their last transactions.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ShutdownPatience = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReleasePoll = TimeSpan.FromMilliseconds(25);

    private readonly PageLogWriter _lease;
    private readonly CancellationTokenSource _lifetime;
    private readonly ChangeShipper _shipper;
    private readonly SyncRequests _requests = new();
    private readonly RepeatedStep _sync;
    private readonly RepeatedStep _compaction;
    private readonly Task _syncing;
    private readonly Task _compacting;
    private readonly ILogger _log;
    private volatile bool _isFinishing;

    /// <summary>When a release stops waiting for an application's transaction.</summary>
    private long _releaseBy = long.MaxValue;
    private long _progressAt;

    /// <param name="lifetime">Cancels the changes of the lease. This object disposes both.</param>
    public DatabaseWriter(DatabaseContext database, PageChecksums checksums, PageLogWriter lease, CancellationTokenSource lifetime)
    {
        (_lease, _lifetime, _log) = (lease, lifetime, database.Logger);
        Lease = DatabaseFolder.LeaseOf(lease.Head);
        Path = database.Folder.WriterFile(Lease);
        _shipper = new ChangeShipper(Path, checksums, lease, database.Folder) { OnProgress = ReportProgress };
        Fence = new WriteFence(Path);
        try
        {
            Fence.Open();
            Sql = new SqlService(database, this, new FileStates(Path, lease.Head), lifetime.Token);
        }
        catch
        {
            Fence.Dispose();
            _shipper.Dispose();
            throw;
        }

        _sync = new RepeatedStep("the sync", _log);
        _compaction = new RepeatedStep("compaction", _log);
        var compaction = new DatabaseCompaction(database, lease);
        _compacting = _compaction.Start(
            () => WhileLeased(() => compaction.Run(lifetime.Token)), database.Settings.CompactionInterval, lifetime.Token);
        _ = SyncAsync();
        _syncing = RepeatedStep.OnOwnThread(() => Run(database.Settings.SyncInterval));
    }

    public string Lease { get; }

    public string Path { get; }

    /// <summary>Unless the file is fully replicated, the owner has to seal it with this in the end.</summary>
    public WriteFence Fence { get; }

    public SqlService Sql { get; }

    public Receipts Receipts => _shipper.Receipts;

    public PageLogHead Head => _lease.Head;

    public string? Problem => _lease.Problem ?? _sync.Problem ?? _compaction.Problem;

    public bool IsReleasing => Volatile.Read(ref _releaseBy) != long.MaxValue;

    public bool IsEnding => _isFinishing || _lifetime.IsCancellationRequested;

    public bool HasEnded => _syncing.IsCompleted;

    /// <summary>Once it has ended: the file is sealed and holds no transaction that the log lacks.</summary>
    public bool IsFullyReplicated { get; private set; }

    /// <inheritdoc cref="SyncRequests.RequestAsync"/>
    public Task<long?> SyncAsync() => _requests.RequestAsync();

    /// <param name="patience">For this long the writer serves on while an application holds the write lock.</param>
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
        while (!_syncing.Wait(timeout) && revision != Head.Revision) revision = Head.Revision;
    }

    public void Dispose()
    {
        _lifetime.Cancel();
        _ = SyncAsync();
        Task.WaitAll(_syncing, _compacting);
        Sql.Dispose();
        _shipper.Dispose();
        _lease.Dispose();
        _lifetime.Dispose();
    }

    private void Run(TimeSpan interval)
    {
        while (!IsEnding)
        {
            _requests.Take(IsReleasing ? ReleasePoll : interval);
            _sync.TryRun(() => WhileLeased(Step), _lifetime.Token);
        }

        _requests.Close();
    }

    private void Step()
    {
        _isFinishing = Environment.TickCount64 >= Volatile.Read(ref _releaseBy);
        bool isLocked = IsReleasing && Sql.IsQuiet && Fence.TryLock(ReleasePoll);
        _isFinishing |= isLocked;
        Sync();
        if (_isFinishing)
        {
            if (isLocked) Seal();
            _lease.ReleaseAsync().Await();
            return;
        }

        ReportProgress();
        _shipper.CheckpointIfDue();
    }

    /// <summary>A statement may have changed nothing only because the file is stale. So every answer needs a quorum.</summary>
    private void Sync()
    {
        long before = Head.Position;
        _shipper.Sync();
        if (_requests.HasTaken && Head.Position == before) _lease.ConfirmAsync().Await();
        _requests.Answer(Head.Position);
    }

    private void Seal()
    {
        for (var held = Stopwatch.StartNew(); held.Elapsed < Linger; Sync()) _requests.Take(ReleasePoll);
        Fence.Seal();
        IsFullyReplicated = true;
    }

    /// <summary>Encoding or awaiting a large transaction commits nothing for a while, which would look like a stall.</summary>
    private void ReportProgress()
    {
        if (!IsReleasing || Stopwatch.GetElapsedTime(_progressAt) < ProgressInterval) return;
        _lease.TouchAsync().Await();
        _progressAt = Stopwatch.GetTimestamp();
    }

    /// <summary>Ends the writer on a failure that no retry can fix.</summary>
    private void WhileLeased(Action step)
    {
        try
        {
            step();
        }
        catch (Exception e)
            when (e is InvalidDataException or SqliteException { IsDamage: true } or PageLogException { Problem: PageLogProblem.LeaseLost })
        {
            if (Head.Holder != Guid.Empty) _log.LogWarning("the writer stops: {Cause}", e.Message);
            _lifetime.Cancel();
            _ = SyncAsync();
        }
    }
}
