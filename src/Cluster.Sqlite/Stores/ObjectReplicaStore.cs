using System.Text;
using Cluster.ObjectStores.Stores;
using Cluster.Platform.Threading;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Stores;

/// <summary>
/// What the folder and bucket stores share: file names and encryption. Every LTX file of every level passes through the keys here.
/// Object names are relative to the replica's root.
/// </summary>
internal abstract class ObjectReplicaStore(ReplicaKeys keys) : IReplicaStore
{
    public const string FingerprintName = "age-recipients-v1";

    public abstract string Type { get; }

    public abstract string Address { get; }

    public bool CanRead => keys.CanRead;

    /// <summary>The replica's root within the store of <see cref="ConnectAsync"/>: empty, or with a final slash.</summary>
    public virtual string Prefix => "";

    public async Task CheckAsync(CancellationToken cancellation = default)
    {
        keys.CheckForWriting();
        await ConnectAsync(cancellation).ConfigureAwait(false);
        var files = await this.ListAllAsync(cancellation).ConfigureAwait(false);
        foreach (var newestFirst in files.GroupBy(file => file.Level).Select(level => level.Reverse()))
        {
            await WorkerPool.Shared.RunAsync(() => newestFirst.Any(file => TryCheckKeys(file, cancellation)), cancellation)
                .ConfigureAwait(false);
        }

        if (keys.Fingerprint is { } fingerprint)
            await RecordRecipientsAsync(fingerprint, mayChange: CanRead || files.Count == 0, cancellation).ConfigureAwait(false);
    }

    public Task<IReadOnlyList<LtxFileInfo>> ListAsync(int level, CancellationToken cancellation = default) =>
        ListFromAsync(level, TxId.Zero, cancellation);

    public async Task<IReadOnlyList<LtxFileInfo>> ListFromAsync(int level, TxId from, CancellationToken cancellation = default)
    {
        var folder = FolderOf(level);
        var files = new List<LtxFileInfo>();
        foreach (var item in await ListObjectsAsync(folder, from == TxId.Zero ? "" : folder + from, cancellation).ConfigureAwait(false))
        {
            if (LtxFormat.TryParseFileName(item.Name.AsSpan(folder.Length), out var min, out var max))
                files.Add(new LtxFileInfo(level, min, max, item.Bytes, item.Modified ?? DateTimeOffset.UtcNow));
            else if (item.Name.EndsWith(".zap.age", StringComparison.Ordinal))
                throw new ObjectStoreException(ObjectStoreProblem.Unsupported, "list", Address,
                    $"{item.Name} cannot be read, because .zap.age has no public format for SQLite; a replica consists of .ltx files");
        }

        files.Sort((left, right) => (left.MinTxId, left.MaxTxId).CompareTo((right.MinTxId, right.MaxTxId)));
        return files;
    }

    public Task<Stream> OpenAsync(LtxFileInfo file, CancellationToken cancellation = default) => OpenAsync(NameOf(file), cancellation);

    public Task<Stream> OpenAsync(string name, CancellationToken cancellation) =>
        WorkerPool.Shared.RunAsync(() => keys.Decrypt(OpenObject(name, cancellation)), cancellation);

    public Task<IReplicaFile> OpenForRangesAsync(LtxFileInfo file, CancellationToken cancellation = default) => WorkerPool.Shared.RunAsync(
        () => keys.TryDecrypt(OpenObjectForRanges(file, cancellation), cancellation)
            ?? LocalReplicaFile.CopyOf(file, keys.Decrypt(OpenObject(NameOf(file), cancellation)), cancellation),
        cancellation);

    public async Task<LtxFileInfo> WriteAsync(
        int level, TxId min, TxId max, DateTimeOffset timestamp, Action<Stream> write, CancellationToken cancellation = default)
    {
        var file = new LtxFileInfo(level, min, max, 0, DateTimeOffset.FromUnixTimeMilliseconds(timestamp.ToUnixTimeMilliseconds()));
        var put = await PutAsync(file, target => keys.Encrypt(target, write), replace: true, cancellation).ConfigureAwait(false);
        return file with { Bytes = put.Bytes };
    }

    /// <summary>Writes a file unless it exists. Encryption is randomized, so an earlier attempt is recognized by size and time.</summary>
    public async Task<LtxFileInfo> CreateAsync(LtxFileInfo file, Action<Stream> write, CancellationToken cancellation)
    {
        var put = await PutAsync(file, target => keys.Encrypt(target, write), replace: false, cancellation).ConfigureAwait(false);
        if (put.Written)
            return file with { Bytes = put.Bytes };
        var level = await ListFromAsync(file.Level, file.MinTxId, cancellation).ConfigureAwait(false);
        var same = level.FirstOrDefault(other => (other.MinTxId, other.MaxTxId, other.Bytes) == (file.MinTxId, file.MaxTxId, put.Bytes));
        return same is not null && await GetTimestampAsync(same, cancellation).ConfigureAwait(false) == file.CreatedAt
            ? same
            : throw new ReplicaConflictException(Address, file);
    }

    /// <summary>Reads the header if it can, because copying a replica changes the times of its files.</summary>
    public virtual async Task<DateTimeOffset> GetTimestampAsync(LtxFileInfo file, CancellationToken cancellation = default)
    {
        if (!CanRead)
            return file.CreatedAt;
        using var content = await OpenAsync(file, cancellation).ConfigureAwait(false);
        return await WorkerPool.Shared.RunAsync(() => LtxHeader.Read(content).Timestamp, cancellation).ConfigureAwait(false);
    }

    public abstract Task DeleteAsync(IReadOnlyList<LtxFileInfo> files, CancellationToken cancellation = default);

    public abstract ValueTask DisposeAsync();

    /// <summary>The underlying store, probed for conditional writes. It belongs to this object.</summary>
    public abstract Task<IObjectStore> ConnectAsync(CancellationToken cancellation);

    public Task<List<StoredObject>> ListObjectsAsync(string folder, CancellationToken cancellation) =>
        ListObjectsAsync(folder, "", cancellation);

    protected abstract Task<List<StoredObject>> ListObjectsAsync(string folder, string after, CancellationToken cancellation);

    /// <summary>With a final slash.</summary>
    protected abstract string FolderOf(int level);

    /// <summary>The bytes as they are stored. Blocks.</summary>
    protected abstract Stream OpenObject(string name, CancellationToken cancellation);

    protected abstract IReplicaFile OpenObjectForRanges(LtxFileInfo file, CancellationToken cancellation);

    protected abstract Task<(bool Written, long Bytes)> PutAsync(
        LtxFileInfo file, Action<Stream> write, bool replace, CancellationToken cancellation);

    protected string NameOf(LtxFileInfo file) => FolderOf(file.Level) + LtxFormat.FileName(file.MinTxId, file.MaxTxId);

    /// <summary>Throws if the keys do not fit the file. False for a damaged file, which proves nothing about them.</summary>
    private bool TryCheckKeys(LtxFileInfo file, CancellationToken cancellation)
    {
        bool isEncrypted;
        using (var stored = OpenObject(NameOf(file), cancellation)) isEncrypted = ReplicaKeys.IsEncrypted(stored);
        if (isEncrypted && !CanRead) return true;
        try
        {
            using var content = keys.Decrypt(OpenObject(NameOf(file), cancellation));
            LtxHeader.Read(content);
        }
        catch (Exception error) when (FileDamage.Is(error))
        {
            return false;
        }

        if (keys.Encrypts && !isEncrypted)
            throw new AgeException(AgeProblem.Header, $"{Address} has the unencrypted {file}; give an encrypted replica a new path");
        return true;
    }

    /// <summary>An age file does not name its recipients. Without an identity, only this record reveals a changed key.</summary>
    private async Task RecordRecipientsAsync(string fingerprint, bool mayChange, CancellationToken cancellation)
    {
        var objects = await ConnectAsync(cancellation).ConfigureAwait(false);
        var name = Prefix + FingerprintName;
        var content = ObjectContent.FromBytes(Encoding.ASCII.GetBytes(fingerprint + "\n"));
        if (await objects.FindAsync(name, cancellation).ConfigureAwait(false) is not null)
        {
            var stored = await ObjectTransfer.HashAsync(objects, name, new RetryPolicy(), cancellation).ConfigureAwait(false);
            if (content.Sha256.Span.SequenceEqual(stored))
                return;
            if (!mayChange)
            {
                throw new AgeException(AgeProblem.NoMatch,
                    $"{Address} is encrypted to other recipients; if the change is intended, delete {FingerprintName} there");
            }
        }

        await objects.PutAsync(name, content, PutCondition.None, cancellation).ConfigureAwait(false);
    }
}
