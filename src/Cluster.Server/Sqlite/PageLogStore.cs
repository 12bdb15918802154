using Cluster.Platform.Threading;
using Cluster.Server.PageLogs;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite;
using Cluster.Sqlite.Compaction;
using Cluster.Sqlite.Stores;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Sqlite;

namespace Cluster.Server.Sqlite;

/// <summary>A page log as a store of LTX files, for restores and compaction. Without a writer it is read-only.</summary>
internal sealed class PageLogStore(IPageLogReader log, PageLogWriter? writer = null, string? workFolder = null)
    : IReplicaStore, IOpensTogether
{
    public string Type => "cluster";

    public string Address => log.Name;

    private PageLogWriter Writer =>
        writer ?? throw new ObjectStoreException(ObjectStoreProblem.Denied, "write", Address, "it needs the lease");

    public Task<IReadOnlyList<LtxFileInfo>> ListAsync(int level, CancellationToken cancellation = default) =>
        ListAsync(level, 0, cancellation);

    public async Task<IReadOnlyList<LtxFileInfo>> ListAsync(int level, long after, CancellationToken cancellation) =>
        [.. (await TranslateAsync(log.ListAsync(level, after, cancellation)).ConfigureAwait(false)).Select(FileOf)];

    public async Task<Stream> OpenAsync(LtxFileInfo file, CancellationToken cancellation = default) =>
        StreamOf(file, await ReadPartAsync(file, 0, cancellation).ConfigureAwait(false), cancellation);

    /// <summary>A trimmed file also fails the opening of those that are fetched with it.</summary>
    public Func<LtxFileInfo, Task<Stream>> OpenerOf(IReadOnlyList<LtxFileInfo> files, CancellationToken cancellation)
    {
        if (log is not PageLog shardLog) return file => OpenAsync(file, cancellation);
        var (waiting, fetched) = (files.ToList(), new Dictionary<LtxFileInfo, byte[]>());
        return async file =>
        {
            if (!fetched.ContainsKey(file))
            {
                // The files that were passed over come last.
                int index = waiting.IndexOf(file);
                waiting = [.. waiting[index..], .. waiting[..index]];
                var parts = await TranslateAsync(shardLog.ReadFirstPartsAsync(waiting.Select(EntryOf), cancellation)).ConfigureAwait(false);
                foreach (var (owner, part) in waiting.Zip(parts)) fetched.Add(owner, part);
                waiting.RemoveRange(0, parts.Length);
            }

            fetched.Remove(file, out byte[]? firstPart);
            return StreamOf(file, firstPart!, cancellation);
        };
    }

    public async Task<LtxFileInfo> WriteAsync(
        int level, TxId min, TxId max, DateTimeOffset timestamp, Action<Stream> write, CancellationToken cancellation = default)
    {
        using var spool = new Spool(workFolder, cancellation);
        await WorkerPool.Shared.RunAsync(() => write(spool), cancellation).ConfigureAwait(false);
        using var content = spool.OpenRead();
        var entry = new PageLogEntry(level, (long)min.Value, (long)max.Value, content.Length, timestamp);
        await Writer.AppendAsync(entry, content, cancellation).ConfigureAwait(false);
        return FileOf(entry);
    }

    /// <summary>The files must be the oldest of their levels, as those of retention are.</summary>
    public async Task DeleteAsync(IReadOnlyList<LtxFileInfo> files, CancellationToken cancellation = default)
    {
        foreach (var level in files.GroupBy(file => file.Level))
            await Writer.TrimAsync(level.Key, (long)level.Max(file => file.MaxTxId.Value)).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync()
    {
        (log as IDisposable)?.Dispose();
        return ValueTask.CompletedTask;
    }

    private static LtxFileInfo FileOf(PageLogEntry entry) =>
        new(entry.Level, new TxId((ulong)entry.First), new TxId((ulong)entry.Last), entry.Bytes, entry.Time);

    private static PageLogEntry EntryOf(LtxFileInfo file) =>
        new(file.Level, (long)file.MinTxId.Value, (long)file.MaxTxId.Value, file.Bytes, file.CreatedAt);

    private PartStream StreamOf(LtxFileInfo file, byte[] firstPart, CancellationToken cancellation) =>
        new(firstPart, file.Bytes, part => ReadPartAsync(file, part, cancellation));

    private Task<byte[]> ReadPartAsync(LtxFileInfo file, long part, CancellationToken cancellation) =>
        TranslateAsync(log.ReadPartAsync(file.Level, (long)file.MaxTxId.Value, part, cancellation));

    private async Task<T> TranslateAsync<T>(Task<T> read)
    {
        try
        {
            return await read.ConfigureAwait(false);
        }
        catch (PageLogException e)
        {
            var problem = e.Problem switch
            {
                PageLogProblem.NotFound => ObjectStoreProblem.NotFound,
                PageLogProblem.Unavailable => ObjectStoreProblem.Unavailable,
                _ => ObjectStoreProblem.Invalid,
            };
            throw new ObjectStoreException(problem, "read", Address, e.Message, e);
        }
    }
}
