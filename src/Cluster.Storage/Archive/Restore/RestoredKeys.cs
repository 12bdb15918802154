using Cluster.Storage.Keys;
using Cluster.Storage.Log;

namespace Cluster.Storage.Archive.Restore;

/// <summary>Receives a key of a restored shard. The spans are valid only during the call.</summary>
/// <param name="timeToLive">The time remaining at the restore time, in µs; 0 if the key never expires.</param>
public delegate void RestoredKeyVisitor(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long timeToLive);

/// <summary>Receives a key with a tag. Its value means nothing without the store's pages.</summary>
/// <param name="timeToLive">As for <see cref="RestoredKeyVisitor"/>.</param>
public delegate void RestoredCollectionVisitor(ShardStore store, ReadOnlySpan<byte> key, long timeToLive);

/// <summary>Reads keys from a restored folder on which no node is running, so that they can be copied elsewhere.</summary>
public static class RestoredKeys
{
    private const int KeysPerRound = 1024;

    /// <param name="folder">The shard's folder.</param>
    /// <param name="shard">Keys that had expired at its restore time are skipped.</param>
    /// <param name="cluster">The cluster id assigned by the restore.</param>
    /// <param name="wants">Filters by key, before the value is read.</param>
    public static void Read(StorageEnvironment environment, string folder, RestoredShard shard, Guid cluster,
        Func<ReadOnlyMemory<byte>, bool> wants, RestoredKeyVisitor strings, RestoredCollectionVisitor collections,
        CancellationToken cancellation)
    {
        var open = RestoringShard.Open(folder, shard.Shard, cluster, environment, isLasting: false, cancellation);
        try
        {
            var found = new List<ValueLocation>();
            var (key, value) = (new byte[256], new byte[4096]);
            var moment = shard.Moment + open.Store.ExpiryOffset;
            ulong cursor = 0;
            do
            {
                found.Clear();
                cursor = open.Store.ScanCommitted(cursor, KeysPerRound, found);
                foreach (var location in found)
                {
                    cancellation.ThrowIfCancellationRequested();
                    var outcome = open.Store.ReadKey(location, key, out var length);
                    if (length > key.Length)
                        outcome = open.Store.ReadKey(location, key = new byte[length], out length);
                    Invariant.Check(outcome == ValueReadOutcome.Copied, "a committed key can be read");
                    if (!wants(key.AsMemory(0, length)))
                        continue;
                    var expiresAt = open.Store.FindCommitted(key.AsSpan(0, length)).ExpiresAt;
                    if (expiresAt != 0 && expiresAt <= moment)
                        continue;
                    var timeToLive = expiresAt == 0 ? 0 : expiresAt - moment;
                    if (location.Tag != 0)
                    {
                        collections(open.Store, key.AsSpan(0, length), timeToLive);
                        continue;
                    }

                    var bytes = location.ValueLength(length);
                    if (value.Length < bytes)
                        value = new byte[bytes];
                    Invariant.Check(
                        open.Store.ReadFromDisk(location, key.AsSpan(0, length), value.AsSpan(0, bytes)) == ValueReadOutcome.Copied,
                        "a committed value can be read");
                    strings(key.AsSpan(0, length), value.AsSpan(0, bytes), timeToLive);
                }
            }
            while (cursor != 0);
        }
        finally
        {
            open.Close();
        }
    }
}
