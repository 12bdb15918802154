using System.Collections.Immutable;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Replication;

/// <summary>
/// A replica as its writer knows it: each level is listed once, and then follows the writer's own changes.
/// Files may still get lost behind its back. So nothing is deleted until the store has listed the files that cover it.
/// </summary>
internal sealed class ReplicaCatalog(IReplicaStore store) : IReplicaStore
{
    private static readonly ImmutableSortedSet<LtxFileInfo> NoFiles = ImmutableSortedSet.Create<LtxFileInfo>(
        Comparer<LtxFileInfo>.Create((left, right) => (left.MinTxId, left.MaxTxId).CompareTo((right.MinTxId, right.MaxTxId))));

    /// <summary>Null: not listed.</summary>
    private readonly ImmutableSortedSet<LtxFileInfo>?[] _levels = new ImmutableSortedSet<LtxFileInfo>?[LtxFileInfo.SnapshotLevel + 1];
    private readonly SemaphoreSlim _listing = new(1);

    /// <summary>Uploads do not wait for a listing, which may miss them.</summary>
    private List<LtxFileInfo>? _addedMeanwhile;

    public string Type => store.Type;

    public string Address => store.Address;

    public bool CanRead => store.CanRead;

    public async Task<IReadOnlyList<LtxFileInfo>> ListAsync(int level, CancellationToken cancellation = default) =>
        Volatile.Read(ref _levels[level]) ?? await RefreshAsync(level, TxId.Zero, cancellation).ConfigureAwait(false);

    public Task<Stream> OpenAsync(LtxFileInfo file, CancellationToken cancellation = default) => store.OpenAsync(file, cancellation);

    public Task<DateTimeOffset> GetTimestampAsync(LtxFileInfo file, CancellationToken cancellation = default) =>
        store.GetTimestampAsync(file, cancellation);

    public async Task<LtxFileInfo> WriteAsync(
        int level, TxId min, TxId max, DateTimeOffset timestamp, Action<Stream> write, CancellationToken cancellation = default) =>
        Add(await store.WriteAsync(level, min, max, timestamp, write, cancellation).ConfigureAwait(false));

    /// <summary>Retention relies on level 1 and on snapshots. If one of those files is gone, this throws with NotFound.</summary>
    public async Task DeleteAsync(IReadOnlyList<LtxFileInfo> files, CancellationToken cancellation = default)
    {
        if (files.Count == 0) return;
        List<LtxFileInfo> covering = [];
        bool isLost = false;
        foreach (int level in (int[])[1, LtxFileInfo.SnapshotLevel])
        {
            var known = Volatile.Read(ref _levels[level]);
            var listed = await RefreshAsync(level, files.Min(file => file.MinTxId), cancellation).ConfigureAwait(false);
            isLost |= known?.IsSubsetOf(listed) == false;
            covering.AddRange(listed);
        }

        if (isLost || LtxChain.From(TxId.Zero, covering) is not [.., var last] || files.Any(file => file.MaxTxId > last.MaxTxId))
            throw new ObjectStoreException(ObjectStoreProblem.NotFound, "list", Address, "a file that retention relies on is gone");
        await store.DeleteAsync(files, cancellation).ConfigureAwait(false);
        using var scope = await SemaphoreScope.EnterAsync(_listing, cancellation).ConfigureAwait(false);
        lock (_levels)
        {
            foreach (var file in files) _levels[file.Level] = _levels[file.Level]?.Remove(file);
        }
    }

    public LtxFileInfo Add(LtxFileInfo written)
    {
        lock (_levels)
        {
            _levels[written.Level] = _levels[written.Level]?.Remove(written).Add(written);
            _addedMeanwhile?.Add(written);
            return written;
        }
    }

    /// <summary>After a write that may have arrived, or when another process may have written.</summary>
    public async Task ForgetAsync()
    {
        using var scope = await SemaphoreScope.EnterAsync(_listing, CancellationToken.None).ConfigureAwait(false);
        lock (_levels) Array.Clear(_levels);
    }

    /// <summary>Lists the files that a restore of the latest state can need: the snapshots, and all that follows the newest.</summary>
    public async Task RefreshAsync(CancellationToken cancellation)
    {
        var snapshot = (await RefreshAsync(LtxFileInfo.SnapshotLevel, TxId.Zero, cancellation).ConfigureAwait(false)).Max;
        for (int level = 0; level < LtxFileInfo.SnapshotLevel; level++)
        {
            if (Volatile.Read(ref _levels[level]) is not { Count: 0 })
                await RefreshAsync(level, snapshot?.MaxTxId ?? TxId.Zero, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The store is not its own.</summary>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private async Task<ImmutableSortedSet<LtxFileInfo>> RefreshAsync(int level, TxId reaching, CancellationToken cancellation)
    {
        using var scope = await SemaphoreScope.EnterAsync(_listing, cancellation).ConfigureAwait(false);
        ImmutableSortedSet<LtxFileInfo>? known;
        List<LtxFileInfo> added = [];
        lock (_levels) (known, _addedMeanwhile) = (_levels[level], added);
        try
        {
            var from = known is null ? TxId.Zero
                : known.FirstOrDefault(file => file.MaxTxId >= reaching && file.MinTxId < reaching)?.MinTxId ?? reaching;
            var listed = await store.ListFromAsync(level, from, cancellation).ConfigureAwait(false);
            var files = NoFiles.Union((known ?? NoFiles).TakeWhile(file => file.MinTxId < from).Concat(listed));
            lock (_levels) return _levels[level] = files.Union(added.Where(file => file.Level == level));
        }
        finally
        {
            lock (_levels) _addedMeanwhile = null;
        }
    }
}
