using Cluster.Storage;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>
/// One state of a replica as a read-only SQLite database. Queries fetch only the pages that they need, and block while they do.
/// Any number of connections in this process can use it until it is disposed. All members are thread-safe.
/// </summary>
public sealed class SqliteBackup : IDisposable
{
    private readonly BackupPages _pages;
    private readonly Guid _id = Guid.NewGuid();
    private readonly CancellationTokenSource _closing = new();

    private SqliteBackup(IReplicaStore store, SqliteBackupOptions options, CancellationToken cancellation)
    {
        BackupVfs.Register();
        _pages = new BackupPages(store, options, cancellation);
        try
        {
            // SQLite reads this page when it connects, and would report a failure without its cause.
            if (PageCount > 0) _pages.Read(1, cancellation);
        }
        catch
        {
            _pages.Dispose();
            throw;
        }

        BackupVfs.Add(_id, this);
    }

    /// <summary>For Microsoft.Data.Sqlite and EF Core.</summary>
    public string ConnectionString => $"Data Source={DataSource};Pooling=False";

    /// <summary>A URI file name, for <c>sqlite3_open_v2</c> and <c>ATTACH</c>.</summary>
    public string DataSource => BackupVfs.UriOf(_id);

    public TxId TxId => _pages.Plan.TxId;

    /// <summary>When this state was replicated.</summary>
    public DateTimeOffset Timestamp => _pages.Plan.Timestamp;

    public int PageSize => _pages.Header.PageSize;

    public uint PageCount => _pages.Header.Commit;

    /// <summary>How many bytes of its files have been read from the store.</summary>
    public long FetchedBytes => _pages.FetchedBytes;

    /// <summary>Why the last failed read of a query failed. SQLite reports only "disk I/O error".</summary>
    public Exception? LastError { get; internal set; }

    internal long CachedBytes => _pages.CachedBytes;

    /// <summary>Opens a state of a store that the caller disposes after the backup. It never writes to the store.</summary>
    /// <exception cref="SqliteRestoreException">The replica does not have the requested state.</exception>
    public static Task<SqliteBackup> OpenAsync(
        IReplicaStore store, SqliteBackupOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(store);
        options ??= new();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.CacheBytes, SqliteBackupOptions.CacheBytesMin);
        return WorkerPool.Shared.RunAsync(() => new SqliteBackup(store, options, cancellation), cancellation);
    }

    /// <summary>A page from 1 to <see cref="PageCount"/>, as a restore would write it.</summary>
    /// <exception cref="SqliteRestoreException">The page is damaged, or the replica no longer has this state.</exception>
    public Task<byte[]> ReadPageAsync(uint number, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfZero(number);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(number, PageCount);
        return WorkerPool.Shared.RunAsync(() => _pages.Read(number, cancellation).ToArray(), cancellation);
    }

    /// <summary>Reads every page. The result can be compared with <see cref="SqliteReplicator.ComputeChecksumAsync"/>.</summary>
    public Task<SqliteChecksum> ComputeChecksumAsync(CancellationToken cancellation = default) => WorkerPool.Shared.RunAsync(() =>
    {
        var checksum = SqliteChecksum.Empty(TxId);
        for (uint number = 1; number <= PageCount; number++)
        {
            if (number != _pages.Header.LockPage) checksum = checksum.With(number, _pages.Read(number, cancellation));
        }

        return checksum;
    }, cancellation);

    /// <summary>Queries that are still running fail at their next read.</summary>
    public void Dispose()
    {
        BackupVfs.Remove(_id);
        _closing.Cancel();
        _pages.Dispose();
    }

    /// <summary>False if the database ends before the buffer does. The rest is then zero.</summary>
    internal bool Read(long offset, Span<byte> buffer)
    {
        while (!buffer.IsEmpty && offset / PageSize < PageCount)
        {
            var page = _pages.Read((uint)(offset / PageSize) + 1, _closing.Token)[(int)(offset % PageSize)..];
            int count = Math.Min(page.Length, buffer.Length);
            page[..count].CopyTo(buffer);
            buffer = buffer[count..];
            offset += count;
        }

        buffer.Clear();
        return buffer.IsEmpty;
    }
}
