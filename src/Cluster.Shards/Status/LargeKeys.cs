using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Keys;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Status;

/// <param name="Bytes">With its pages, as `maxmemory` counts it.</param>
internal sealed record LargeKey(int Database, byte[] Name, KeyType Type, long Bytes);

/// <param name="Keys">The largest first.</param>
/// <param name="IsComplete">False if the search was stopped, or could not read a key.</param>
internal sealed record LargeKeyList(IReadOnlyList<LargeKey> Keys, bool IsComplete);

/// <summary>
/// Finds the largest committed keys of a replica. It scans the directory without locks, so the shard does not notice it. It reads only the
/// heads of keys with pages, and the names of keys that are among the largest so far.
/// </summary>
internal sealed class LargeKeys(ShardStore store, int count)
{
    private const int KeysPerStep = 256;

    private readonly PriorityQueue<LargeKey, long> _largest = new();
    private readonly byte[] _head = new byte[PageRange.HeadBytes];
    private byte[] _key = new byte[256];

    /// <summary>Blocks. After <paramref name="stop"/> it returns the largest of the keys that it has seen.</summary>
    public static LargeKeyList Find(ShardStore store, int count, CancellationToken stop)
    {
        var search = new LargeKeys(store, count);
        bool isComplete = true;
        try
        {
            for (int database = 0; database < Databases.CountMax; database++) isComplete &= search.TryScan(database, stop);
        }
        catch (Exception e) when (e is StorageException or IOException or ObjectDisposedException)
        {
            // The replica has closed, or has met damage, which it reports itself.
            isComplete = false;
        }

        return new([.. search._largest.UnorderedItems.Select(item => item.Element).OrderByDescending(key => key.Bytes)], isComplete);
    }

    private bool TryScan(int database, CancellationToken stop)
    {
        int space = store.Databases.CommittedSpaceOf(database);
        var places = new List<ValueLocation>();
        bool isComplete = true;
        ulong cursor = 0;
        do
        {
            if (stop.IsCancellationRequested) return false;
            places.Clear();
            cursor = store.ScanCommitted(cursor, KeysPerStep, places, space);
            foreach (var place in places) isComplete &= TryOffer(database, place);
        }
        while (cursor != 0);
        return isComplete;
    }

    private bool TryOffer(int database, ValueLocation place)
    {
        long bytes = DataSize.EntryBytes + place.Length;
        bool hasPages = KeyTags.HasPages(place.Tag);
        if (!hasPages && !IsLarge(bytes)) return true;
        var outcome = store.ReadKey(place, _key, out int length);
        if (length > _key.Length) outcome = store.ReadKey(place, _key = new byte[length], out length);
        var key = _key.AsSpan(0, length);
        if (outcome == ValueReadOutcome.Copied && hasPages) outcome = store.ReadFromDisk(place, key, _head);
        if (outcome != ValueReadOutcome.Copied) return false;
        if (hasPages) bytes += store.Directory.Live!.PagesOf(PageRange.OfHead(_head).Owner).Size.Bytes;
        if (!IsLarge(bytes)) return true;
        _largest.Enqueue(new LargeKey(database, SpaceKeys.NameOf(key).ToArray(), KeyTags.TypeOf(place.Tag), bytes), bytes);
        if (_largest.Count > count) _largest.Dequeue();
        return true;
    }

    private bool IsLarge(long bytes) => _largest.Count < count || (_largest.TryPeek(out _, out long least) && bytes > least);
}
