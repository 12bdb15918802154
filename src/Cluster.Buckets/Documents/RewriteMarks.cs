using System.Runtime.InteropServices;
using Cluster.Platform.Checksums;

namespace Cluster.Buckets.Documents;

/// <summary>
/// The documents that a commit has written with the bytes that they had. Such a write is no change, but an undo must not take it back.
/// The marks are ranges of records at the end of page 0 (docs/formats/bucket.md). When there are too many, a range grows over the records
/// between them, so a mark may be needless but is never missing.
/// </summary>
internal readonly struct RewriteMarks(MetaPage meta)
{
    /// <summary>Where they begin in <see cref="MetaPage.Catalog"/>. Definitions that reach so far leave no room for them.</summary>
    public const int Offset = MetaPage.CatalogSize - HeaderSize - RangesMax * RangeSize;

    private const int HeaderSize = sizeof(long) + sizeof(int), RangeSize = sizeof(uint) + 2 * sizeof(long), RangesMax = 100;

    /// <summary>The rest is kept for the first ranges of other collections.</summary>
    private const int SharedRangesMax = 84;

    private const uint AnyCollection = 0, NoCollection = 2;

    public bool AreOfItsCommit => Sequence == meta.Commit.Sequence;

    /// <summary>The commit that has written the marks. Later ones leave them in place.</summary>
    private ref long Sequence => ref MemoryMarshal.AsRef<long>(meta.Catalog[Offset..]);

    private ref int Count => ref MemoryMarshal.AsRef<int>(meta.Catalog[(Offset + sizeof(long))..]);

    private Span<RecordRange> Ranges => MemoryMarshal.Cast<byte, RecordRange>(meta.Catalog[(Offset + HeaderSize)..])[..Count];

    public void Add(long sequence, string? collection, long record)
    {
        if (Sequence != sequence) Count = 0;
        Sequence = sequence;
        uint name = HashOf(collection);
        var ranges = Ranges;
        int nearest = -1;
        for (int i = 0; i < ranges.Length; i++)
        {
            if (ranges[i].Collection != name) continue;
            if (nearest < 0 || ranges[i].DistanceTo(record) < ranges[nearest].DistanceTo(record)) nearest = i;
        }

        if (nearest >= 0 && (ranges[nearest].DistanceTo(record) <= 1 || Count >= SharedRangesMax))
        {
            ranges[nearest] = new(name, Math.Min(ranges[nearest].First, record), Math.Max(ranges[nearest].Last, record));
        }
        else if (Count == RangesMax)
        {
            ranges[^1] = new(AnyCollection, 1, long.MaxValue);
        }
        else
        {
            Count++;
            Ranges[^1] = new(name, record, record);
        }
    }

    public void Clear() => Count = 0;

    /// <summary>The ranges of records that the page's own commit has marked.</summary>
    public List<(long First, long Last)> Of(string? collection)
    {
        if (!AreOfItsCommit) return [];
        uint name = HashOf(collection);
        var ranges = Ranges.ToArray().Where(one => one.Collection == name || one.Collection == AnyCollection);
        return [.. ranges.Select(one => (one.First, one.Last))];
    }

    private static uint HashOf(string? collection) =>
        collection is null ? NoCollection : Crc32C.Compute(CollectionList.KeyOf(collection)) | 1;

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct RecordRange(uint Collection, long First, long Last)
    {
        public long DistanceTo(long record) => Math.Max(First - record, record - Last);
    }
}
