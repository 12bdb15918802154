namespace Cluster.Sqlite.Backups;

/// <summary>The open files of a backup, and their cache. The states of a backup that follows share them. Thread-safe.</summary>
internal sealed class BackupFiles(IReplicaStore store, SqliteBackupOptions options)
{
    private readonly Dictionary<LtxFileReader, int> _users = [];
    private readonly Dictionary<LtxFileInfo, LtxFileReader> _newest = [];
    private long _closedBytes;

    public IReplicaStore Store => store;

    public SqliteBackupOptions Options => options;

    public bool Follows => options.FollowInterval is not null;

    public ReadCache Cache { get; } = new(options.CacheBytes);

    public int Count
    {
        get
        {
            lock (_users) return _users.Count;
        }
    }

    public long FetchedBytes
    {
        get
        {
            lock (_users) return _closedBytes + _users.Keys.Sum(reader => reader.FetchedBytes);
        }
    }

    /// <summary>Blocks. After a failure no reader is shared, because its file may have been replaced.</summary>
    public LtxFileReader Open(LtxFileInfo file, bool mayShare, CancellationToken cancellation)
    {
        lock (_users)
        {
            if (mayShare && _newest.TryGetValue(file, out var known))
            {
                _users[known]++;
                return known;
            }
        }

        var reader = new LtxFileReader(store, file, Cache, options.AllowUncheckedPages, cancellation);
        lock (_users) (_users[reader], _newest[file]) = (1, reader);
        return reader;
    }

    public void Close(LtxFileReader reader)
    {
        lock (_users)
        {
            if (--_users[reader] > 0) return;
            _users.Remove(reader);
            if (_newest.GetValueOrDefault(reader.File) == reader) _newest.Remove(reader.File);
            _closedBytes += reader.FetchedBytes;
        }

        reader.Dispose();
    }
}
