using Cluster.Actors.PageLogs;
using Cluster.Actors.Shards;
using Cluster.Archive.Restore;
using Cluster.Shards.PageLogs;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Keys;
using Cluster.Storage.Log;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>The keys of a page log in a folder that was restored from the archive, and on which no node runs. Read-only.</summary>
internal sealed class ArchivedPageLog(RestoringShard shard) : IShardKeys, IDisposable
{
    private readonly Lock _gate = new();

    /// <summary>Null if no shard has a transaction of that log.</summary>
    public static ArchivedPageLog? Find(RestoreOptions options, RestoreReport report, string log, CancellationToken cancellation)
    {
        foreach (int number in report.Shards.Select(one => one.Shard).Intersect(report.Cluster.Serving))
        {
            string folder = Path.Combine(options.Folder, options.FolderOf(number));
            var keys = new ArchivedPageLog(
                RestoringShard.Open(folder, number, report.Cluster.Cluster, options.Environment, isLasting: false, cancellation));
            bool hasLog = false;
            try
            {
                hasLog = PageLogFormat.ReadHead(keys.Get(PageLogFormat.HeadKey(log))).Position > 0;
                if (hasLog) return keys;
            }
            finally
            {
                if (!hasLog) keys.Dispose();
            }
        }

        return null;
    }

    public Task<byte[]?[]> GetAsync(IReadOnlyList<byte[]> keys, bool local) => Task.FromResult<byte[]?[]>([.. keys.Select(Get)]);

    public Task SetAsync(byte[] key, byte[] value) => throw new NotSupportedException();

    public Task<WatchedValue> ExchangeAsync(byte[] guard, WatchToken token, IReadOnlyList<KeyChange> changes) =>
        throw new NotSupportedException();

    public void Dispose() => shard.Close();

    private byte[]? Get(byte[] key)
    {
        lock (_gate)
        {
            var found = shard.Store.FindCommitted(key);
            if (!found.Found) return null;
            byte[] value = new byte[found.ValueLength(key.Length)];
            return shard.Store.ReadFromDisk(found.Location, key, value) == ValueReadOutcome.Copied
                ? value
                : throw new PageLogException(PageLogProblem.Unreadable, "a value of the restored shard cannot be read");
        }
    }
}
