using System.Globalization;
using Cluster.Platform.Threading;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Sqlite.Stores;

/// <summary>A replica in an object store. The names of keys and metadata are Litestream's, which differ by store.</summary>
internal sealed class BucketReplicaStore(StoreLocation location, ReplicaKeys keys, string? temporaryFolder) : ObjectReplicaStore(keys)
{
    /// <summary>Litestream reads the first, and Hanzo Replicate the second.</summary>
    private readonly string[] _timestampHeaders = location.Scheme switch
    {
        "s3" => ["x-amz-meta-litestream-timestamp", "x-amz-meta-replicate-timestamp"],
        "abs" => ["litestreamtimestamp", "replicatetimestamp"],
        _ => ["litestream-timestamp", "replicate-timestamp"],
    };

    private IObjectStore? _reader;
    private object? _readerLock;

    /// <summary>Opening it writes a probe object, which credentials for a restore may not allow.</summary>
    private IObjectStore? _writer;

    public override string Type => location.Scheme;

    public override string Address => location.ToString();

    public override string Prefix { get; } = location.Prefix.Length == 0 ? "" : location.Prefix + "/";

    private IObjectStore Reader => LazyInitializer.EnsureInitialized(ref _reader, ref _readerLock, location.OpenForReading);

    public override async Task<DateTimeOffset> GetTimestampAsync(LtxFileInfo file, CancellationToken cancellation = default)
    {
        var found = await Reader.FindAsync(Prefix + NameOf(file), cancellation).ConfigureAwait(false);
        foreach (var header in _timestampHeaders)
        {
            if (DateTimeOffset.TryParse(found?.Metadata?.GetValueOrDefault(header), CultureInfo.InvariantCulture, out var time))
                return time;
        }

        return await base.GetTimestampAsync(file, cancellation).ConfigureAwait(false);
    }

    public override async Task DeleteAsync(IReadOnlyList<LtxFileInfo> files, CancellationToken cancellation = default)
    {
        foreach (var file in files)
        {
            var objects = await ConnectAsync(cancellation).ConfigureAwait(false);
            await objects.DeleteAsync(Prefix + NameOf(file), cancellation).ConfigureAwait(false);
        }
    }

    public override async ValueTask DisposeAsync()
    {
        if (_reader is not null)
            await _reader.DisposeAsync().ConfigureAwait(false);
        if (_writer is not null)
            await _writer.DisposeAsync().ConfigureAwait(false);
    }

    public override async Task<IObjectStore> ConnectAsync(CancellationToken cancellation)
    {
        if (_writer is not null)
            return _writer;
        var opened = await location.Retries.RunAsync(_ => location.OpenAsync(cancellation), cancellation).ConfigureAwait(false);
        if (Interlocked.CompareExchange(ref _writer, opened, null) is not null)
            await opened.DisposeAsync().ConfigureAwait(false);
        return _writer;
    }

    protected override Task<List<StoredObject>> ListObjectsAsync(string folder, string after, CancellationToken cancellation) =>
        Reader.ListAfterAsync(Prefix + folder, after.Length == 0 ? "" : Prefix + after, cancellation)
            .Select(item => item with { Name = item.Name[Prefix.Length..] })
            .ToListAsync(cancellation).AsTask();

    protected override IReplicaFile OpenObjectForRanges(LtxFileInfo file, CancellationToken cancellation) =>
        new RemoteReplicaFile(Reader, Prefix + NameOf(file), file.Bytes, location.Retries, cancellation);

    protected override string FolderOf(int level) => Type == "s3" ? $"{level:x4}/" : $"ltx/{level}/";

    protected override Stream OpenObject(string name, CancellationToken cancellation) =>
        new ResumingDownload(Reader, Prefix + name, location.Retries, cancellation);

    protected override async Task<(bool Written, long Bytes)> PutAsync(
        LtxFileInfo file, Action<Stream> write, bool replace, CancellationToken cancellation)
    {
        var objects = await ConnectAsync(cancellation).ConfigureAwait(false);
        var name = Prefix + NameOf(file);
        using var spool = new Spool(temporaryFolder, cancellation);
        var time = file.CreatedAt.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.FFF'Z'", CultureInfo.InvariantCulture);
        var content = await WorkerPool.Shared.RunAsync(() =>
        {
            write(spool);
            return ObjectContent.FromStreams(spool.OpenRead, _timestampHeaders.ToDictionary(header => header, _ => time));
        }, cancellation).ConfigureAwait(false);
        if (!replace && !objects.Protections.Creates && await objects.FindAsync(name, cancellation).ConfigureAwait(false) is not null)
            return (false, content.Length);
        var condition = !replace && objects.Protections.Creates ? PutCondition.IfAbsent : PutCondition.None;
        return ((await objects.PutAsync(name, content, condition, cancellation).ConfigureAwait(false)).Written, content.Length);
    }
}
