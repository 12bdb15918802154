using System.Runtime.InteropServices;

namespace Cluster.Buckets.Pages;

/// <summary>Orders pages by their last change. Replication sends them in this order.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct PageVersion(long Sequence, int Page) : IComparable<PageVersion>
{
    public static PageVersion EndOf(long sequence) => new(sequence, int.MaxValue);

    public bool IsAfter(PageVersion other) => CompareTo(other) > 0;

    public int CompareTo(PageVersion other) => Sequence != other.Sequence ? Sequence.CompareTo(other.Sequence) : Page.CompareTo(other.Page);
}

/// <summary>
/// The sequence of each page, which yields the set of dirty pages for any replica.
/// Pages that have not changed since the bucket was opened are unknown (0) until a replica needs them.
/// </summary>
internal sealed class PageVersions(BucketState opened)
{
    private static readonly Comparer<PageVersion> NewestFirst = Comparer<PageVersion>.Create((a, b) => b.CompareTo(a));

    private long[] _sequences = new long[opened.PageCount];
    private volatile bool _isComplete;

    public bool Covers(PageVersion after) => _isComplete || !PageVersion.EndOf(opened.Commit.Sequence).IsAfter(after);

    public void MarkComplete() => _isComplete = true;

    public bool Has(int id) => _sequences[id] != 0;

    public void Set(int id, long sequence)
    {
        if (id >= _sequences.Length) Array.Resize(ref _sequences, (int)Math.Min(Array.MaxLength, id * 3L / 2 + 16));
        _sequences[id] = sequence;
    }

    public PageVersion[] After(PageVersion after, int pageCount, int limit)
    {
        var oldest = new PriorityQueue<PageVersion, PageVersion>(NewestFirst);
        for (int id = 0; id < pageCount; id++)
        {
            int skipped = _sequences.AsSpan(id..pageCount).IndexOfAnyInRange(after.Sequence, long.MaxValue);
            if (skipped < 0) break;
            id += skipped;
            var version = new PageVersion(_sequences[id], id);
            if (!version.IsAfter(after)) continue;
            if (oldest.Count < limit) oldest.Enqueue(version, version);
            else oldest.EnqueueDequeue(version, version);
        }

        return [.. oldest.UnorderedItems.Select(item => item.Element).Order()];
    }
}
