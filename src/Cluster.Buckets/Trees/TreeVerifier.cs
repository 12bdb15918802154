using System.Collections;

namespace Cluster.Buckets.Trees;

/// <summary>Checks the order of each tree, and that every page has exactly one owner and is intact on the disk.</summary>
internal sealed class TreeVerifier(PageSnapshot pages, CancellationToken cancellation = default)
{
    private readonly BitArray _owned = new(pages.PageCount);
    private readonly Page _scratch = Page.Uninitialized();

    /// <summary>Returns the number of entries.</summary>
    public long CheckTree(int root) => Check(new TreeNode(pages.Read(root)), [], []);

    /// <summary>Call after all trees.</summary>
    public void CheckRemainingPages()
    {
        var meta = new MetaPage(pages.Read(0));
        Claim(0);
        int free = 0;
        for (int id = meta.FirstFree; id != 0; free++)
        {
            var page = Claim(id);
            Require(page.Type == PageType.Free, id, "is in the free list but is not free");
            id = page.Next;
        }

        Require(free == meta.FreeCount && meta.PageCount == pages.PageCount, 0, "has wrong page counts");
        for (int id = 0; id < pages.PageCount; id++) Require(_owned[id], id, "is neither used nor free");
    }

    private static void Require(bool condition, int page, string problem)
    {
        if (!condition) throw BucketException.Corrupt($"page {page} {problem}");
    }

    /// <param name="end">Empty if there is no upper bound.</param>
    private long Check(TreeNode node, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        int id = node.Page.Id, used = 0, firstKey = node.IsLeaf ? 0 : 1;
        long entries = node.IsLeaf ? node.Count : 0;
        Require(Claim(id).Type is PageType.Data or PageType.Index, id, "is not a tree page");
        for (int i = 0; i < node.Count; i++)
        {
            used += node.Cell(i).Length + TreeNode.SlotSize;
            var key = i < firstKey ? start : node.Key(i);
            var next = i + 1 < node.Count ? node.Key(i + 1) : end;
            Require(key.SequenceCompareTo(start) >= 0 && (next.IsEmpty || key.SequenceCompareTo(next) < 0), id, "has keys out of order");
            if (!node.IsLeaf) entries += Check(node.ReadChild(pages, i), key, next);
            if (!node.Overflows(i)) continue;
            foreach (var page in OverflowChain.Of(node.Value(i)).Pages(pages)) Claim(page.Id);
        }

        Require(used == node.Page.Used, id, "has a wrong size");
        return entries;
    }

    private Page Claim(int id)
    {
        cancellation.ThrowIfCancellationRequested();
        Require((uint)id < (uint)pages.PageCount && !_owned[id], id, "is used twice or does not exist");
        _owned[id] = true;
        return pages.ReadUncached(id, _scratch);
    }
}
