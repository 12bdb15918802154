using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Log;

namespace Cluster.Storage.Archive.Restore;

/// <summary>Receives a key of a restored shard. The spans are valid only during the call.</summary>
/// <param name="timeToLive">The time remaining at the restore time, in µs; 0 if the key never expires.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public delegate void RestoredKeyVisitor(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long timeToLive);

/// <summary>Receives a collection. Its value means nothing without the store's pages.</summary>
/// <param name="timeToLive">As for <see cref="RestoredKeyVisitor"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public delegate void RestoredCollectionVisitor(ShardStore store, ReadOnlySpan<byte> key, long timeToLive);

/// <summary>Reads keys from a restored folder on which no node is running, so that they can be copied elsewhere.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RestoredKeys
{
    private const int KeysPerRound = 1024;

    /// <param name="folder">The shard's folder.</param>
    /// <param name="shard">Keys that had expired at its restore time are skipped.</param>
    /// <param name="cluster">The cluster id assigned by the restore.</param>
    /// <param name="wants">Filters by key, before the value is read.</param>
    public static void Read(StorageEnvironment environment, string folder, RestoredShard shard, Guid cluster,
        Func<ReadOnlyMemory<byte>, bool> wants, RestoredKeyVisitor strings, RestoredCollectionVisitor collections,
        CancellationToken cancellation, int database = 0)
    {
        var open = RestoringShard.Open(folder, shard.Shard, cluster, environment, isLasting: false, cancellation);
        try
        {
            var found = new List<ValueLocation>();
            var (key, value) = (new byte[256], new byte[4096]);
            var moment = open.Store.RestoredMoment = shard.Moment + open.Store.ExpiryOffset;
            ulong cursor = 0;
            do
            {
                found.Clear();
                cursor = open.Store.ScanCommitted(cursor, KeysPerRound, found, open.Store.Databases.CommittedSpaceOf(database));
                foreach (var location in found)
                {
                    cancellation.ThrowIfCancellationRequested();
                    var outcome = open.Store.ReadKey(location, key, out var length);
                    if (length > key.Length)
                        outcome = open.Store.ReadKey(location, key = new byte[length], out length);
                    Invariant.Check(outcome == ValueReadOutcome.Copied, "a committed key can be read");
                    var name = key.AsMemory((length - SpaceKeys.NameOf(key.AsSpan(0, length)).Length)..length);
                    if (!wants(name))
                        continue;
                    var expiresAt = open.Store.FindCommitted(key.AsSpan(0, length)).ExpiresAt;
                    if (expiresAt != 0 && expiresAt <= moment)
                        continue;
                    var timeToLive = HeldExpiry.LeftOf(expiresAt, moment);
                    if (location.Tag is not (0 or StringHead.Tag))
                    {
                        collections(open.Store, name.Span, timeToLive);
                        continue;
                    }

                    var bytes = location.ValueLength(length);
                    if (value.Length < bytes)
                        value = new byte[bytes];
                    Invariant.Check(
                        open.Store.ReadFromDisk(location, key.AsSpan(0, length), value.AsSpan(0, bytes)) == ValueReadOutcome.Copied,
                        "a committed value can be read");
                    if (location.Tag == StringHead.Tag)
                        bytes = ReadPages(open.Store, StringHead.Read(value), ref value);
                    strings(name.Span, value.AsSpan(0, bytes), timeToLive);
                }
            }
            while (cursor != 0);
        }
        finally
        {
            open.Close();
        }
    }

    /// <summary>The databases in which the shard has keys. The parameters are those of <see cref="Read"/>.</summary>
    internal static List<int> DatabasesOf(
        StorageEnvironment environment, string folder, RestoredShard shard, Guid cluster, CancellationToken cancellation)
    {
        var open = RestoringShard.Open(folder, shard.Shard, cluster, environment, isLasting: false, cancellation);
        try
        {
            return [.. Enumerable.Range(0, DatabaseTable.Count).Where(database => HasKeys(open.Store, database))];
        }
        finally
        {
            open.Close();
        }
    }

    private static bool HasKeys(ShardStore store, int database)
    {
        var found = new List<ValueLocation>();
        ulong cursor = 0;
        do cursor = store.ScanCommitted(cursor, KeysPerRound, found, store.Databases.CommittedSpaceOf(database));
        while (cursor != 0 && found.Count == 0);
        return found.Count > 0;
    }

    /// <summary>Returns the length of the string.</summary>
    private static int ReadPages(ShardStore store, StringHead head, ref byte[] value)
    {
        if (value.Length < head.Length)
            value = new byte[head.Length];
        head.ClearHoles(0, value.AsSpan(0, head.Length));
        var parts = head.PartsOf(0, head.Length, store, static (pages, page) => pages.FindCommitted(page).PageBytes);
        foreach (var (page, offset, at, length) in parts)
        {
            var outcome = store.ReadRangeFromDisk(store.FindCommitted(page).Location, page, offset, value.AsSpan(at, length), out _);
            Invariant.Check(outcome == ValueReadOutcome.Copied, "a committed page can be read");
        }

        return head.Length;
    }
}
