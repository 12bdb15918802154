using Cluster.ObjectStores;
using Cluster.ObjectStores.Stores;
using Cluster.Platform;
using Cluster.Platform.Threading;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Files;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Stores;

/// <summary>A replica in <c>ROOT/ltx/LEVEL/</c>. A file's modification time is the timestamp of its header.</summary>
internal sealed class FolderReplicaStore(string root, ReplicaKeys? keys = null) : ObjectReplicaStore(keys ?? ReplicaKeys.None)
{
    private readonly ISystemFiles _files = CurrentPlatform.Files;
    private readonly HashSet<string> _prepared = [];
    private FolderObjectStore? _objects;

    public override string Type => "file";

    public override string Address { get; } = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root));

    public string PathOf(int level, TxId min, TxId max) => Path.Combine(Address, FolderOf(level), LtxFormat.FileName(min, max));

    public override Task DeleteAsync(IReadOnlyList<LtxFileInfo> files, CancellationToken cancellation = default) => RunAsync("delete", () =>
    {
        foreach (var level in files.GroupBy(file => Path.Combine(Address, FolderOf(file.Level))).Where(l => _files.FolderExists(l.Key)))
        {
            foreach (var file in level)
                _files.Delete(Path.Combine(Address, NameOf(file)));
            _files.SyncFolder(level.Key);
        }

        return files.Count;
    }, cancellation);

    public override ValueTask DisposeAsync() => ValueTask.CompletedTask;

    public override async Task<IObjectStore> ConnectAsync(CancellationToken cancellation) => _objects ??= await RunAsync("open", () =>
    {
        RejectFile();
        DurableFolder.Ensure(_files, Address);
        return FolderObjectStore.Open(Address);
    }, cancellation).ConfigureAwait(false);

    protected override async Task<List<StoredObject>> ListObjectsAsync(string folder, string after, CancellationToken cancellation)
    {
        RejectFile();
        List<StoredObject> found = [];
        if (!FolderObjectStore.Guard("list", Address, () => _files.FolderExists(Path.Combine(Address, folder)))) return found;

        // ToListAsync would load an assembly of 1 MB.
        var listing = FolderObjectStore.OpenForReading(Address).ListAfterAsync(folder, after, cancellation);
        await foreach (var item in listing.ConfigureAwait(false))
            found.Add(item);
        return found;
    }

    protected override IReplicaFile OpenObjectForRanges(LtxFileInfo file, CancellationToken cancellation) =>
        new LocalReplicaFile(NameOf(file), OpenObject(NameOf(file), cancellation));

    protected override string FolderOf(int level) => $"ltx/{level}/";

    protected override Stream OpenObject(string name, CancellationToken cancellation) => FolderObjectStore.Guard("open", name,
        () => new FileStream(_files.OpenHandle(Path.Combine(Address, name), FileMode.Open, FileAccess.Read), FileAccess.Read, 0));

    protected override Task<(bool Written, long Bytes)> PutAsync(
        LtxFileInfo file, Action<Stream> write, bool replace, CancellationToken cancellation) => RunAsync("write", () =>
    {
        var path = Path.Combine(Address, NameOf(file));
        Prepare(Path.GetDirectoryName(path)!);
        using var pending = new PendingFile(path, cancellation);
        ArchiveFileModes.Share(Address, pending.Content.Path);
        write(pending);
        File.SetLastWriteTimeUtc(pending.Content.Path, file.CreatedAt.UtcDateTime);
        var bytes = pending.Content.Length;
        return (pending.Publish(replace), bytes);
    }, cancellation);

    private void Prepare(string folder)
    {
        lock (_prepared)
        {
            if (_prepared.Contains(folder) && Directory.Exists(folder))
                return;
            foreach (var path in new[] { Path.GetDirectoryName(folder)!, folder })
            {
                var existed = Directory.Exists(path);
                DurableFolder.Ensure(_files, path);
                if (!existed)
                    ArchiveFileModes.Share(Address, path);
            }

            PendingFile.DeleteAbandoned(folder);
            _prepared.Add(folder);
        }
    }

    private Task<T> RunAsync<T>(string operation, Func<T> work, CancellationToken cancellation) =>
        WorkerPool.Shared.RunAsync(() => FolderObjectStore.Guard(operation, Address, work), cancellation);

    private void RejectFile()
    {
        if (File.Exists(Address))
            throw new ObjectStoreException(ObjectStoreProblem.Invalid, "open", Address, "a replica must be a folder, and this is a file");
    }
}
