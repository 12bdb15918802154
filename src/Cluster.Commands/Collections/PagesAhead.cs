using Cluster.Storage.Keys.Pages;

namespace Cluster.Commands.Collections;

/// <summary>
/// Knows where the newest enumeration of a command stands. When that misses a page, it names the next ones, so that they are fetched
/// together (C37). It sees only as far as the pages in memory show.
/// </summary>
internal sealed class PagesAhead
{
    private const int PagesMax = 256;

    /// <summary>A page that is missing stands for this many of those that it leads to.</summary>
    private const int PagesBehindMissing = 8;

    private readonly ByteBuffer _page = new();
    private readonly ByteBuffer _counts = new();
    private PageSet _pages = null!;

    /// <summary>A <see cref="Tree"/>, a <see cref="HashTable"/>, or null.</summary>
    private object? _source;

    /// <summary>The next rank or position, and the entries that are left.</summary>
    private long _from, _count;

    private bool _backwards;
    private IPageGuesses _to = null!;
    private int _left;

    public void Note(Tree tree, PageSet pages, long rank, long count, bool backwards) =>
        (_source, _pages, _from, _count, _backwards) = (tree, pages, rank, count, backwards);

    public void Note(HashTable table, PageSet pages, long position, long count) =>
        (_source, _pages, _from, _count) = (table, pages, position, count);

    public void Clear() => _source = null;

    /// <param name="owner">That of the missing page.</param>
    public void Guess(PageOwner owner, IPageGuesses to)
    {
        // The branches of a tree that is being changed need not agree.
        if (_source is null || _pages.Range.Owner != owner || _pages.IsChanged) return;
        (_to, _left) = (to, PagesMax);
        if (_source is Tree tree) GuessIn(tree);
        else GuessIn((HashTable)_source);
    }

    private void GuessIn(HashTable table)
    {
        if (table.IsInline)
        {
            GuessValues(table.Inline, 0, long.MaxValue);
            return;
        }

        long position = _from;
        for (long buckets = table.BucketsFor(_count); buckets > 0 && _left > 0 && position < HashTable.PositionsEnd; buckets--)
            GuessLeaf(table.NextBucket(ref position) | PageRange.BucketFlag, 0, long.MaxValue);
    }

    private void GuessIn(Tree tree)
    {
        long first = _backwards ? _from - _count + 1 : _from, end = first + _count;
        GuessValues(tree.Buffer, first - tree.BufferRank, end - tree.BufferRank);
        var (root, height, total) = tree.Shape;
        if (height == 0) GuessValues(tree.Inline, first - tree.LeavesRank, end - tree.LeavesRank);
        else GuessBranch(root, height, total, first - tree.LeavesRank, end - tree.LeavesRank);
    }

    /// <summary>The ranks count from the branch's first element, and may lie outside it.</summary>
    private void GuessBranch(uint number, int height, long total, long first, long end)
    {
        var entries = Peek(number, _page);
        var stored = Peek(number | PageRange.CountsFlag, _counts);
        if (entries.IsEmpty || stored.IsEmpty) return;
        Span<uint> counts = stackalloc uint[Branch.ChildrenMax + 1], children = stackalloc uint[Branch.ChildrenMax + 1];
        counts = counts[..Varint.ReadAll(stored[1..], counts)];
        long implied = total;
        for (int i = 0, offset = 0; i < counts.Length; i++)
        {
            var entry = new Entry(_pages, entries, offset);
            (children[i], offset) = (entry.PageNumber, entry.End);
            implied -= counts[i];
        }

        counts[stored[0]] = (uint)implied;
        long passed = 0;
        for (int step = 0; step < counts.Length && _left > 0; step++)
        {
            int child = _backwards ? counts.Length - 1 - step : step;
            long start = _backwards ? total - passed - counts[child] : passed;
            passed += counts[child];
            if (start >= end || start + counts[child] <= first) continue;
            if (height > 1) GuessBranch(children[child], height - 1, counts[child], first - start, end - start);
            else GuessLeaf(children[child], first - start, end - start);
        }
    }

    private void GuessLeaf(uint number, long first, long end)
    {
        if (_pages.ReadsValues) GuessValues(Peek(number, _page), first, end);
        else Want(number);
    }

    private void GuessValues(ReadOnlySpan<byte> leaf, long first, long end)
    {
        if (!_pages.ReadsValues) return;
        for (int index = 0, offset = 0; offset < leaf.Length && index < end; index++)
        {
            var entry = new Entry(_pages, leaf, offset);
            if (index >= first && entry.HasOwnPage) Want(entry.PageNumber);
            offset = entry.End;
        }
    }

    private void Want(uint number)
    {
        _left--;
        if (_pages.Find(number) is null) _to.Want(_pages.KeyOf(number));
    }

    /// <summary>Empty if the page is not in memory.</summary>
    private ReadOnlySpan<byte> Peek(uint number, ByteBuffer buffer)
    {
        buffer.Reset();
        var known = _pages.Find(number);
        if (known is null) _to.Peek(_pages.KeyOf(number), buffer);
        var page = (known ?? buffer).Span;
        _left -= page.IsEmpty ? PagesBehindMissing : 1;
        return page;
    }
}
