using System.Buffers.Binary;
using Cluster.Platform.Checksums;

namespace Cluster.Buckets.Documents;

/// <summary>The recent changes. They live in a tree of the bucket, so they commit, recover and replicate with the documents.</summary>
/// <param name="tally">With it, all changes of a transaction are kept, however many they are.</param>
internal sealed class ChangeLog(
    IPageReader pages, TreeWriter trees, long retainedBytes, int documentBytesMax, DateTimeOffset now, ChangeTally? tally)
{
    private const int HeaderSize = 10;

    private byte[] _entry = [];

    /// <summary>That of the next changes.</summary>
    public DateTimeOffset Time { get; set; } = now;

    /// <inheritdoc cref="Catalog.Trimmed"/>
    public ChangeCursor Trimmed { get; set; }

    /// <inheritdoc cref="Catalog.UnusedRoom"/>
    public long UnusedRoom => tally?.UnusedRoom ?? 0;

    /// <param name="sequence">A retained change, or the last trimmed one.</param>
    public static ChangeCursor CursorOf(IPageReader pages, Catalog catalog, long sequence) =>
        sequence == catalog.Counters.TrimmedChange ? catalog.Trimmed : CursorOfRetained(pages, catalog.Counters.ChangeRoot, sequence);

    /// <summary>Null if no change is retained.</summary>
    public static DateTimeOffset? LastTimeOf(IPageReader pages, Catalog catalog) =>
        catalog.Counters is var counters && counters.LastChange > counters.TrimmedChange
            ? Read(pages, catalog, counters.LastChange - 1, limit: 1)[0].Time
            : null;

    public static List<BucketChange> Read(IPageReader pages, Catalog catalog, ChangeCursor from, int limit)
    {
        var (counters, after) = (catalog.Counters, from.Sequence);
        if (after < counters.TrimmedChange)
        {
            throw new BucketException(
                BucketError.ChangeGap, $"changes {after + 1} to {counters.TrimmedChange} are no longer retained; read the documents again");
        }

        if (after > counters.LastChange)
        {
            throw new BucketException(
                BucketError.InvalidCursor,
                $"change {after} is ahead of the last change, {counters.LastChange}: this copy is behind, recreated or restored");
        }

        if (from.Checksum is { } seen && CursorOf(pages, catalog, after).Checksum is { } stored && seen != stored)
        {
            throw new BucketException(
                BucketError.ChangeGap, $"change {from} is from a deleted bucket or another history; read the documents again");
        }

        var changes = new List<BucketChange>();
        if (after == counters.LastChange) return changes;
        using var cursor = new TreeCursor(pages, counters.ChangeRoot);
        for (long sequence = after + 1; sequence <= counters.LastChange && changes.Count < limit; sequence++)
        {
            NumberKey.GoTo(cursor, sequence);
            var entry = cursor.Value;
            var time = DateTimeOffset.FromUnixTimeMilliseconds(BinaryPrimitives.ReadInt64LittleEndian(entry[2..]));
            var document = RawBson.Decode(entry[HeaderSize..].ToArray());
            var position = new ChangeCursor(sequence, Crc32C.Compute(entry));
            changes.Add(
                new BucketChange(position, (BucketChangeKind)entry[0], document[RawBson.IdName], time, entry[1] != 0 ? document : null));
        }

        return changes;
    }

    public void Append(ref CatalogCounters counters, BucketChangeKind kind, ReadOnlySpan<byte> document)
    {
        var key = new NumberKey(++counters.LastChange);
        if (retainedBytes == 0 && counters.ChangeBytes == 0)
        {
            counters.TrimmedChange++;
            return;
        }

        bool isWhole = kind != BucketChangeKind.Delete && document.Length <= documentBytesMax && !(tally?.Added > retainedBytes);
        if (!isWhole) document = RawBson.OnlyId(RawBson.IdOf(document));
        int size = HeaderSize + document.Length;
        if (_entry.Length < size) _entry = new byte[size];
        (_entry[0], _entry[1]) = ((byte)kind, isWhole ? (byte)1 : (byte)0);
        BinaryPrimitives.WriteInt64LittleEndian(_entry.AsSpan(2), Time.ToUnixTimeMilliseconds());
        document.CopyTo(_entry.AsSpan(HeaderSize));
        trees.Put(counters.ChangeRoot, key, _entry.AsSpan(0, size));
        counters.ChangeBytes += size;
        tally?.Added += size;
        while (counters.ChangeBytes > retainedBytes && tally?.MayRemove != false)
        {
            var oldest = new NumberKey(++counters.TrimmedChange);
            Trimmed = CursorOfRetained(pages, counters.ChangeRoot, counters.TrimmedChange);
            int removed = trees.Remove(counters.ChangeRoot, oldest);
            counters.ChangeBytes -= removed >= 0 ? removed : throw BucketException.Corrupt($"change {counters.TrimmedChange} is missing");
            tally?.Removed += removed;
        }
    }

    /// <summary>A drop uses up a sequence, which has no entry. Its time tells it from those of other histories.</summary>
    public void NoteDrop(long sequence) => Trimmed = new ChangeCursor(sequence, (uint)Time.ToUnixTimeMilliseconds());

    private static ChangeCursor CursorOfRetained(IPageReader pages, int root, long sequence)
    {
        using var cursor = new TreeCursor(pages, root);
        NumberKey.GoTo(cursor, sequence);
        return new ChangeCursor(sequence, Crc32C.Compute(cursor.Value));
    }
}
