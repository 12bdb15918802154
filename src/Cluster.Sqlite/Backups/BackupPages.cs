using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>
/// The pages of one state of a replica. Blocks; thread-safe.
/// The state never changes: files that are gone or damaged are replaced only by others that end at the same TXID of the same history.
/// </summary>
internal sealed class BackupPages : IDisposable
{
    private const int AttemptsMax = 5;

    private readonly IReplicaStore _store;
    private readonly SqliteBackupOptions _options;
    private readonly ReadCache _cache;
    private readonly Lock _planning = new();
    private volatile PageChain _chain;
    private long _earlierBytes;
    private volatile bool _isDisposed;

    public BackupPages(IReplicaStore store, SqliteBackupOptions options, CancellationToken cancellation)
    {
        (_store, _options, _cache) = (store, options, new ReadCache(options.CacheBytes));
        var target = new SqliteRestoreOptions { TxId = options.TxId, Timestamp = options.Timestamp, Warning = options.Warning };
        Plan = Wait(() => SqliteRestore.PlanAsync(store, target, cancellation));
        if (Plan.Files.Count == 0)
            throw new SqliteRestoreException(SqliteRestoreProblem.NotAvailable, "a replica of Litestream 0.3 has no index; restore it");
        try
        {
            _chain = Open(Plan.Files, cancellation);
        }
        catch (Exception error) when (MayHaveDetour(error))
        {
            _chain = OpenDetour([error], cancellation);
        }
    }

    public SqliteRestorePlan Plan { get; }

    public LtxHeader Header => _chain.Header;

    public long FetchedBytes => Volatile.Read(ref _earlierBytes) + _chain.FetchedBytes;

    public long CachedBytes => _cache.Bytes;

    public ReadOnlySpan<byte> Read(uint number, CancellationToken cancellation)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, typeof(SqliteBackup));
        if (_cache.Find<byte[]>(this, number) is { } cached) return cached;
        for (List<Exception> failures = []; ;)
        {
            var chain = _chain;
            try
            {
                return _cache.Put(this, number, chain.Read(number, cancellation), chain.Header.PageSize);
            }
            catch (Exception error) when (chain != _chain || MayHaveDetour(error))
            {
                failures.Add(error);
                lock (_planning)
                {
                    ObjectDisposedException.ThrowIf(_isDisposed, typeof(SqliteBackup));
                    if (chain != _chain) continue;
                    var detour = OpenDetour(failures, cancellation);

                    // SQLite has been given the size from the first header.
                    if ((detour.Header.PageSize, detour.Header.Commit) != (Header.PageSize, Header.Commit))
                    {
                        detour.Dispose();
                        throw;
                    }

                    (_chain, _earlierBytes) = (detour, _earlierBytes + chain.FetchedBytes);
                    chain.Dispose();
                }
            }
        }
    }

    public void Dispose()
    {
        lock (_planning)
        {
            _isDisposed = true;
            _chain.Dispose();
        }
    }

    private static bool MayHaveDetour(Exception error) =>
        error is SqliteRestoreException { DamagedFile: not null } or ObjectStoreException { Problem: ObjectStoreProblem.NotFound };

    /// <summary>An application's store must not continue on the context of the thread that waits here.</summary>
    private static T Wait<T>(Func<Task<T>> call) => Task.Run(call).GetAwaiter().GetResult();

    private PageChain Open(IEnumerable<LtxFileInfo> plan, CancellationToken cancellation) =>
        new(plan, file => new LtxFileReader(_store, file, _cache, _options.AllowUncheckedPages, cancellation), cancellation);

    private PageChain OpenDetour(List<Exception> failures, CancellationToken cancellation)
    {
        while (failures.Count <= AttemptsMax)
        {
            try
            {
                var damaged = failures.OfType<SqliteRestoreException>().Select(failure => failure.DamagedFile!);
                if (Wait(() => FindDetourAsync(damaged, cancellation)) is not { } files) break;
                _options.Warning?.Invoke($"{failures[^1].Message}; using other files instead");
                return Open(files, cancellation);
            }
            catch (Exception error) when (MayHaveDetour(error))
            {
                failures.Add(error);
            }
        }

        throw failures[^1] as SqliteRestoreException ?? new(SqliteRestoreProblem.NotAvailable,
            $"{_store.Address} no longer has TXID {Plan.TxId} as it was opened; open the backup again", failures[^1]);
    }

    private async Task<List<LtxFileInfo>?> FindDetourAsync(IEnumerable<LtxFileInfo> damaged, CancellationToken cancellation)
    {
        var files = (await LtxChain.ListAsync(_store, cancellation).ConfigureAwait(false)).FindAll(file => file.MaxTxId <= Plan.TxId);
        var detour = LtxChain.From(TxId.Zero, files.Except(damaged));
        if (detour.LastOrDefault()?.MaxTxId != Plan.TxId) return null;

        // A replica that has lost files reuses their TXIDs, with other timestamps.
        foreach (var file in files.Where(file => file.MaxTxId == Plan.TxId))
        {
            long? millis = await _store.FindMillisAsync(file, cancellation).ConfigureAwait(false);
            if (millis is null ? file == Plan.Files[^1] : millis == Plan.Timestamp.ToUnixTimeMilliseconds()) return detour;
        }

        return null;
    }
}
