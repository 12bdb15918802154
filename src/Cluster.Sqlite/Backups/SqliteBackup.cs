using Cluster.Platform.Threading;
using Cluster.Sqlite.Backups;
using Cluster.Sqlite.Replication;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>
/// One state of a replica as a read-only SQLite database, or the latest if it follows. Queries fetch only the pages that they need, and
/// block while they do. Any number of connections in this process can use it until it is disposed. All members are thread-safe.
/// </summary>
public sealed class SqliteBackup : IDisposable
{
    private readonly BackupPoll _poll;
    private readonly Guid _id = Guid.NewGuid();
    private readonly CancellationTokenSource _closing = new();
    private readonly SemaphoreSlim _refreshing = new(1);
    private readonly Lock _switching = new();
    private volatile BackupPages _pages;
    private long _checkedTicks = DateTime.UtcNow.Ticks;
    private bool _isDisposed;

    private SqliteBackup(IReplicaStore store, SqliteBackupOptions options, CancellationToken cancellation)
    {
        BackupVfs.Register();
        (Files, _poll) = (new BackupFiles(store, options), new BackupPoll(store));
        var target = new SqliteRestoreOptions { TxId = options.TxId, Timestamp = options.Timestamp, Warning = options.Warning };
        _pages = new BackupPages(Files, BackupPages.Wait(() => SqliteRestore.PlanAsync(store, target, cancellation)), 1, cancellation);
        BackupVfs.Add(_id, this);
        if (options.FollowInterval is { Ticks: > 0 } interval) _ = FollowAsync(interval);
    }

    /// <summary>For Microsoft.Data.Sqlite and EF Core.</summary>
    public string ConnectionString => $"Data Source={DataSource};Pooling=False";

    /// <summary>A URI file name, for <c>sqlite3_open_v2</c> and <c>ATTACH</c>.</summary>
    public string DataSource => BackupVfs.UriOf(_id);

    /// <summary>The state that a new transaction sees.</summary>
    public TxId TxId => _pages.Plan.TxId;

    /// <summary>When this state was replicated.</summary>
    public DateTimeOffset Timestamp => _pages.Plan.Timestamp;

    /// <summary>When it last looked at the replica with success, by this machine's clock. If it follows, it has all from before.</summary>
    public DateTimeOffset CheckedAt => new(Volatile.Read(ref _checkedTicks), TimeSpan.Zero);

    /// <summary>Why the last look for a later state failed. Null after a success.</summary>
    public Exception? FollowError { get; private set; }

    public int PageSize => _pages.Header.PageSize;

    public uint PageCount => _pages.Header.Commit;

    /// <summary>How many bytes of its files have been read from the store.</summary>
    public long FetchedBytes => Files.FetchedBytes;

    /// <summary>Why the last failed read of a query failed. SQLite reports only "disk I/O error".</summary>
    public Exception? LastError { get; internal set; }

    internal BackupFiles Files { get; }

    internal long CachedBytes => Files.Cache.Bytes;

    internal CancellationToken Closing => _closing.Token;

    /// <summary>Opens a state of a store that the caller disposes after the backup. It never writes to the store.</summary>
    /// <exception cref="SqliteRestoreException">The replica does not have the requested state.</exception>
    public static Task<SqliteBackup> OpenAsync(
        IReplicaStore store, SqliteBackupOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(store);
        (options ??= new()).Validate();
        return WorkerPool.Shared.RunAsync(() => new SqliteBackup(store, options, cancellation), cancellation);
    }

    /// <summary>Returns when new transactions see all that the replica had before the call. After a failure the state stays.</summary>
    /// <exception cref="InvalidOperationException">It was opened without <see cref="SqliteBackupOptions.FollowInterval"/>.</exception>
    public async Task RefreshAsync(CancellationToken cancellation = default)
    {
        if (!Files.Follows) throw new InvalidOperationException("The backup was opened without a FollowInterval.");
        using var scope = await SemaphoreScope.EnterAsync(_refreshing, cancellation).ConfigureAwait(false);
        using var state = Pin();
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, Closing);
        long began = DateTime.UtcNow.Ticks;
        try
        {
            if (await _poll.NextAsync(state, either.Token).ConfigureAwait(false) is { } plan)
            {
                await WorkerPool.Shared.RunAsync(() => Switch(new BackupPages(Files, plan, state.Version + 1, either.Token)), either.Token)
                    .ConfigureAwait(false);
                if (plan.TxId < state.Plan.TxId) Files.Options.Warning?.Invoke($"the replica has gone back to TXID {plan.TxId}");
            }

            Volatile.Write(ref _checkedTicks, began);
            FollowError = null;
        }
        catch (Exception error)
        {
            _poll.Forget();
            if (!either.IsCancellationRequested) FollowError = error;
            throw;
        }
    }

    /// <summary>A page from 1 to <see cref="PageCount"/>, as a restore would write it.</summary>
    /// <exception cref="SqliteRestoreException">The page is damaged, or the replica no longer has this state.</exception>
    public Task<byte[]> ReadPageAsync(uint number, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfZero(number);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(number, PageCount);
        return WorkerPool.Shared.RunAsync(() =>
        {
            using var state = Pin();
            ArgumentOutOfRangeException.ThrowIfGreaterThan(number, state.Header.Commit);
            return state.Read(number, cancellation).ToArray();
        }, cancellation);
    }

    /// <summary>Reads every page. The result can be compared with <see cref="SqliteReplicator.ComputeChecksumAsync"/>.</summary>
    public Task<SqliteChecksum> ComputeChecksumAsync(CancellationToken cancellation = default) => WorkerPool.Shared.RunAsync(() =>
    {
        using var state = Pin();
        var checksum = SqliteChecksum.Empty(state.Plan.TxId);
        for (uint number = 1; number <= state.Header.Commit; number++)
        {
            ObjectDisposedException.ThrowIf(Closing.IsCancellationRequested, this);
            if (number != state.Header.LockPage) checksum = checksum.With(number, state.Read(number, cancellation));
        }

        return checksum;
    }, cancellation);

    /// <summary>Queries that are still running fail at their next read.</summary>
    public void Dispose()
    {
        BackupVfs.Remove(_id);
        _closing.Cancel();
        lock (_switching)
        {
            if (!_isDisposed) _pages.Dispose();
            _isDisposed = true;
        }
    }

    /// <summary>The present state, which stays open until the caller disposes it.</summary>
    internal BackupPages Pin()
    {
        lock (_switching)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _pages.Share();
        }
    }

    /// <summary>Refreshes. A failure is a warning, unless it is the same as the last one.</summary>
    internal async Task PollAsync(CancellationToken cancellation)
    {
        string? reported = FollowError?.Message;
        try
        {
            await RefreshAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception error) when (!cancellation.IsCancellationRequested)
        {
            if (error.Message != reported) Files.Options.Warning?.Invoke($"the backup stays at TXID {TxId}: {error.Message}");
        }
    }

    private void Switch(BackupPages next)
    {
        lock (_switching)
        {
            if (!_isDisposed) (_pages, next) = (next, _pages);
        }

        next.Dispose();
    }

    private async Task FollowAsync(TimeSpan interval)
    {
        using var timer = new PeriodicTimer(interval);
        try
        {
            while (await timer.WaitForNextTickAsync(Closing).ConfigureAwait(false)) await PollAsync(Closing).ConfigureAwait(false);
        }
        catch (Exception) when (Closing.IsCancellationRequested)
        {
            // The backup is disposed, and its store may be too.
        }
    }
}
