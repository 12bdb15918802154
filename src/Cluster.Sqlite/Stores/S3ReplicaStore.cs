using System.Globalization;
using Cluster.Storage;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Sqlite;

/// <summary>A replica under the keys <c>PREFIX/LEVEL/</c>, with the level as four hexadecimal digits.</summary>
internal sealed class S3ReplicaStore(S3Options options, ReplicaKeys keys, string? temporaryFolder) : ObjectReplicaStore(keys)
{
    /// <summary>Litestream reads the first, and Hanzo Replicate the second.</summary>
    private static readonly string[] TimestampHeaders = ["x-amz-meta-litestream-timestamp", "x-amz-meta-replicate-timestamp"];

    private readonly Lazy<IObjectStore> _reader =
        new(() => new RetryingObjectStore(S3ObjectStore.OpenForReading(options), options.Retries));

    /// <summary>Opening it writes a probe object, which credentials for a restore may not allow.</summary>
    private IObjectStore? _writer;

    public override string Type => "s3";

    public override string Address => $"s3://{options.Bucket}/{options.Prefix}";

    public override string Prefix { get; } = options.Prefix.Length == 0 ? "" : options.Prefix + "/";

    public override async Task<DateTimeOffset> GetTimestampAsync(LtxFileInfo file, CancellationToken cancellation = default)
    {
        var found = await _reader.Value.FindAsync(Prefix + NameOf(file), cancellation).ConfigureAwait(false);
        foreach (var header in TimestampHeaders)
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
        if (_reader.IsValueCreated)
            await _reader.Value.DisposeAsync().ConfigureAwait(false);
        if (_writer is not null)
            await _writer.DisposeAsync().ConfigureAwait(false);
    }

    public override async Task<IObjectStore> ConnectAsync(CancellationToken cancellation)
    {
        for (var attempt = 1; _writer is null; attempt++)
        {
            try
            {
                var opened = await S3ObjectStore.OpenAsync(options, cancellation).ConfigureAwait(false);
                if (Interlocked.CompareExchange(ref _writer, new RetryingObjectStore(opened, options.Retries), null) is not null)
                    await opened.DisposeAsync().ConfigureAwait(false);
            }
            catch (ObjectStoreException error) when (error.IsTransient && attempt < options.Retries.Attempts)
            {
                await Task.Delay(options.Retries.DelayAfter(attempt), options.Retries.Time, cancellation).ConfigureAwait(false);
            }
        }

        return _writer;
    }

    protected override Task<List<StoredObject>> ListObjectsAsync(string folder, string after, CancellationToken cancellation) =>
        _reader.Value.ListAfterAsync(Prefix + folder, after.Length == 0 ? "" : Prefix + after, cancellation)
            .Select(item => item with { Name = item.Name[Prefix.Length..] })
            .ToListAsync(cancellation).AsTask();

    protected override IReplicaFile OpenObjectForRanges(LtxFileInfo file, CancellationToken cancellation) =>
        new RemoteReplicaFile(_reader.Value, Prefix + NameOf(file), file.Bytes, options.Retries, cancellation);

    protected override string FolderOf(int level) => $"{level:x4}/";

    protected override Stream OpenObject(string name, CancellationToken cancellation) =>
        new ResumingDownload(_reader.Value, Prefix + name, options.Retries, cancellation);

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
            return ObjectContent.FromStreams(spool.OpenRead, TimestampHeaders.ToDictionary(header => header, _ => time));
        }, cancellation).ConfigureAwait(false);
        if (!replace && !objects.Protections.Creates && await objects.FindAsync(name, cancellation).ConfigureAwait(false) is not null)
            return (false, content.Length);
        var condition = !replace && objects.Protections.Creates ? PutCondition.IfAbsent : PutCondition.None;
        return ((await objects.PutAsync(name, content, condition, cancellation).ConfigureAwait(false)).Written, content.Length);
    }
}
