using System.Diagnostics;
using Cluster.Actors.PageLogs;
using Cluster.Node.PageLogs;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.SqliteCluster;

/// <summary>One lease of a database on this node: syncs on request and by interval, compacts, and releases the lease when asked.</summary>
internal sealed class DatabaseWriter : IDisposable
{
    /// <summary>How long after a release the applications can still collect the acknowledgements of their last transactions.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(1);

    private readonly PageLogWriter _lease;
    private readonly CancellationTokenSource _lifetime;
    private readonly ChangeShipper _shipper;
    private readonly SyncRequests _requests = new();
    private readonly RepeatedStep _sync;
    private readonly RepeatedStep _compaction;
    private readonly Task _syncing;
    private readonly Task _compacting;
    private readonly ILogger _log;
    private volatile bool _isReleasing;
    private long _progressAt;

    /// <param name="lifetime">Cancels the changes of the lease. This object disposes both.</param>
    public DatabaseWriter(DatabaseContext database, PageLogWriter lease, CancellationTokenSource lifetime)
    {
        (_lease, _lifetime, _log) = (lease, lifetime, database.Logger);
        Lease = DatabaseFolder.LeaseOf(lease.Head);
        Path = database.Folder.WriterFile(Lease);
        _shipper = new ChangeShipper(Path, lease, database.Folder) { OnProgress = ReportProgress };
        _sync = new RepeatedStep("the sync", _log);
        _compaction = new RepeatedStep("compaction", _log);
        var compaction = new DatabaseCompaction(database, lease);
        _compacting = _compaction.Start(
            () => WhileLeased(() => compaction.Run(lifetime.Token)), database.Settings.CompactionInterval, lifetime.Token);
        _ = SyncAsync();
        _syncing = Blocking.Start(() => Run(database.Settings.SyncInterval));
    }

    public string Lease { get; }

    public string Path { get; }

    public PageLogHead Head => _lease.Head;

    public string? Problem => _lease.Problem ?? _sync.Problem ?? _compaction.Problem;

    public bool IsEnding => _isReleasing || _lifetime.IsCancellationRequested;

    public bool HasEnded => _syncing.IsCompleted;

    /// <summary>Once it has ended: the file is sealed and holds no transaction that the log lacks.</summary>
    public bool IsFullyReplicated { get; private set; }

    /// <inheritdoc cref="SyncRequests.RequestAsync"/>
    public Task<long?> SyncAsync() => _requests.RequestAsync();

    public void BeginRelease()
    {
        _isReleasing = true;
        _ = SyncAsync();
    }

    /// <summary>Blocks until the lease is released, or the last sync has made no progress for that long.</summary>
    public void Release(TimeSpan timeout)
    {
        BeginRelease();
        long revision = Head.Revision;
        while (!_syncing.Wait(timeout) && revision != Head.Revision) revision = Head.Revision;
    }

    public void Dispose()
    {
        _lifetime.Cancel();
        _ = SyncAsync();
        Task.WaitAll(_syncing, _compacting);
        _shipper.Dispose();
        _lease.Dispose();
        _lifetime.Dispose();
    }

    private void Run(TimeSpan interval)
    {
        while (!IsEnding)
        {
            _requests.Take(interval);
            _sync.TryRun(() => WhileLeased(Sync), _lifetime.Token);
        }

        if (!_lifetime.IsCancellationRequested) _sync.TryRun(() => WhileLeased(SyncAndRelease), _lifetime.Token);
        _requests.Close();
    }

    private void Sync()
    {
        _shipper.Sync();
        _requests.Answer(Head.Position);
        _shipper.CheckpointIfDue();
    }

    private void SyncAndRelease()
    {
        using var fence = WriteFence.TryLock(Path);
        _requests.Take(TimeSpan.Zero);
        _shipper.Sync();
        _requests.Answer(Head.Position);
        // The file is fully replicated even if the next lease overtakes the reply to this release.
        _sync.TryRun(() => WhileLeased(() => _lease.ReleaseAsync().Await()), _lifetime.Token);
        if (fence is null) return;
        // Nothing commits under the write lock, so the last sync covers these requests too.
        for (var held = Stopwatch.StartNew(); held.Elapsed < Linger; _requests.Answer(Head.Position)) _requests.Take(Linger / 10);
        fence.Seal();
        IsFullyReplicated = true;
    }

    /// <summary>Encoding a large transaction commits nothing for a while, which would look like a stall.</summary>
    private void ReportProgress()
    {
        if (!_isReleasing || Stopwatch.GetElapsedTime(_progressAt) < ProgressInterval) return;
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
        catch (Exception e) when (e is InvalidDataException or PageLogException { Problem: PageLogProblem.LeaseLost })
        {
            if (Head.Holder != Guid.Empty) _log.LogWarning("the writer stops: {Cause}", e.Message);
            _lifetime.Cancel();
            _ = SyncAsync();
        }
    }
}
