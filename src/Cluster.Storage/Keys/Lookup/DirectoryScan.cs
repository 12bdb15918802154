using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Pending;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Lookup;

/// <summary>
/// Scans keys in a stable order: by the bit-reversed low half of the hash. Each bucket is one interval of that order, and a split divides
/// the interval in two. A cursor is a position in the order, so it stays valid as the table grows.
/// </summary>
internal static unsafe class DirectoryScan
{
    public static ulong Scan(this KeyDirectory directory, ulong cursor, int count, List<ValueLocation> found)
    {
        // Skip empty buckets, but bound the work per call.
        var wanted = found.Count + count;
        using var guard = directory.Epochs.Enter();
        for (var visits = 16 + (4L * count); visits > 0; visits--)
        {
            cursor = directory.ScanBucket(cursor, found);
            if (cursor == 0 || found.Count >= wanted)
                break;
        }

        return cursor;
    }

    /// <summary>
    /// As <see cref="Scan"/>, with positions and without the keys that <paramref name="pending"/> changes. Returns the position after the
    /// last bucket. Without <paramref name="pending"/>, any thread.
    /// </summary>
    public static long ScanPositions(
        this KeyDirectory directory, uint from, int count, uint step, PendingOverlay? pending, List<ScannedKey> found)
    {
        long position = from;
        var visits = 1024 + count;
        using var guard = directory.Epochs.Enter();
        while (position < ScannedKey.EndPosition && ((visits-- > 0 && found.Count < count) || position % step != 0))
        {
            var before = found.Count;
            var page = directory.PageAt(position, out var end);
            if (page != null)
                KeyPage.CollectUnchanged(page, position, end, pending, found);

            // KeyDirectory.I2: a concurrent split may have moved unseen entries out of the page.
            directory.PageAt(position, out var endNow);
            if (endNow == end)
                position = end;
            else
                found.RemoveRange(before, found.Count - before);
        }

        return position;
    }

    /// <summary>Adds the keys in an interval of positions. Writer only.</summary>
    public static void Sample(this KeyDirectory directory, long from, long to, bool onlyVolatile, List<SampledKey> found)
    {
        for (var position = from; position < to && (onlyVolatile ? directory.ExpiringCount : directory.Count) > 0;)
        {
            var page = directory.PageAt(position, out position);
            if (page == null || (onlyVolatile && page->ExpiryCapacity == 0))
                continue;
            for (var i = 0; i < page->Count; i++)
            {
                var entry = KeyPage.Entry(page, i);
                var hash = new KeyHash(entry->Low, entry->High);
                var at = ScannedKey.PositionOf(hash);
                if (at >= from && at < to && (!onlyVolatile || DataSize.IsVolatile(entry->Location)))
                    found.Add(new SampledKey(hash, entry->Location, KeyPage.ExpiresAt(page, i), entry->Mark));
            }
        }
    }

    /// <summary>The order of a scan: the bits of the hash that choose the bucket become the highest.</summary>
    public static ulong Reverse(ulong value)
    {
        value = ((value >> 1) & 0x5555555555555555) | ((value & 0x5555555555555555) << 1);
        value = ((value >> 2) & 0x3333333333333333) | ((value & 0x3333333333333333) << 2);
        value = ((value >> 4) & 0x0f0f0f0f0f0f0f0f) | ((value & 0x0f0f0f0f0f0f0f0f) << 4);
        return System.Buffers.Binary.BinaryPrimitives.ReverseEndianness(value);
    }

    /// <param name="end">The position after its bucket.</param>
    private static KeyPage* PageAt(this KeyDirectory directory, long position, out long end)
    {
        var table = directory.Table();
        var buckets = KeyTable.Buckets(table);
        var bucket = LinearAddress.Bucket(Reverse((ulong)position << 32), buckets);
        end = (long)(Reverse((ulong)bucket) >> 32) + (ScannedKey.EndPosition >> LinearAddress.Bits(bucket, buckets));
        return (KeyPage*)Volatile.Read(ref KeyTable.Slot(table, bucket));
    }

    /// <summary>Returns the end of the bucket's interval, or 0 after the last bucket.</summary>
    private static ulong ScanBucket(this KeyDirectory directory, ulong cursor, List<ValueLocation> found)
    {
        var before = found.Count;
        var table = directory.Table();
        var buckets = KeyTable.Buckets(table);
        while (true)
        {
            var bucket = LinearAddress.Bucket(Reverse(cursor), buckets);
            var bits = LinearAddress.Bits(bucket, buckets);
            var end = Reverse((ulong)bucket) + (1UL << (64 - bits));
            var page = (KeyPage*)Volatile.Read(ref KeyTable.Slot(table, bucket));
            if (page != null)
                KeyPage.Collect(page, cursor, end, found);

            // KeyDirectory.I2: a concurrent split may have moved unseen entries out of the page.
            var bucketsNow = KeyTable.Buckets(table);
            if (bucketsNow == buckets || LinearAddress.Bits(bucket, bucketsNow) == bits)
                return end;
            found.RemoveRange(before, found.Count - before);
            buckets = bucketsNow;
        }
    }
}
