using Cluster.Storage.Errors;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Archive.Restore;

/// <summary>A shard of a restored folder on which no node is running, opened so that its keys can be read. One thread. Blocks.</summary>
internal sealed class RestoredKeys : IDisposable
{
    private const int KeysPerRound = 1024;

    private readonly RestoringShard _open;

    /// <param name="cluster">The cluster id assigned by the restore.</param>
    public RestoredKeys(RestoredFolderOptions options, RestoredShard shard, Guid cluster, CancellationToken cancellation)
    {
        var folder = Path.Combine(options.Folder, options.FolderOf(shard.Shard));
        _open = RestoringShard.Open(folder, shard.Shard, cluster, options.Environment, isLasting: false, cancellation);
        ClusterTime = shard.Moment + Store.ExpiryOffset;
    }

    public ShardStore Store => _open.Store;

    /// <summary>The restored moment, as the expiry times of the keys count it.</summary>
    public long ClusterTime { get; }

    /// <summary>Always in the same order. It includes keys that had expired, but were not deleted yet.</summary>
    public IEnumerable<byte[]> Names(int database)
    {
        var found = new List<ValueLocation>();
        var key = new byte[256];
        ulong cursor = 0;
        do
        {
            found.Clear();
            cursor = Store.ScanCommitted(cursor, KeysPerRound, found, Store.Databases.CommittedSpaceOf(database));
            foreach (var location in found)
            {
                var outcome = Store.ReadKey(location, key, out var length);
                if (length > key.Length)
                    outcome = Store.ReadKey(location, key = new byte[length], out length);
                Invariant.Check(outcome == ValueReadOutcome.Copied, "a committed key can be read");
                yield return SpaceKeys.NameOf(key.AsSpan(0, length)).ToArray();
            }
        }
        while (cursor != 0);
    }

    /// <summary>What is stored under a key or page. For a collection that is only its head. Null if there is nothing.</summary>
    public StoredValue? Read(ReadOnlySpan<byte> storedKey)
    {
        if (Store.FindCommitted(storedKey) is not { Found: true } found)
            return null;
        var value = new byte[found.ValueLength(storedKey.Length)];
        Invariant.Check(Store.ReadFromDisk(found.Location, storedKey, value) == ValueReadOutcome.Copied, "a committed value can be read");
        return new StoredValue(value, found.Tag, found.ExpiresAt);
    }

    public void Dispose() => _open.Close();
}

/// <param name="ExpiresAt">In cluster time; 0 for never.</param>
internal sealed record StoredValue(byte[] Bytes, byte Tag, long ExpiresAt);
