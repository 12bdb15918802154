namespace Cluster.Buckets.Trees;

/// <summary>
/// Changes B+trees of byte keys, which compare bytewise and are shorter than 1,000 bytes.
/// Invariants: a tree keeps its root page; all its leaves have the same depth; only the root may be empty.
/// </summary>
internal sealed class TreeWriter(PageTransaction pages, CancellationToken cancellation = default)
{
    private readonly List<(int Page, int Index)> _path = [];
    private readonly byte[] _cell = new byte[TreeNode.CellSizeMax];
    private bool _isRightmost;

    public int Create(PageType type) => pages.Allocate(type).Id;

    /// <summary>Returns false, and changes nothing, if the key exists and <paramref name="replace"/> is not set.</summary>
    public bool Put(int root, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool replace = false)
    {
        var leaf = Descend(root, key);
        int index = leaf.Search(key);
        if (index >= 0 && !replace) return false;
        leaf = Edit(leaf.Page.Id);
        bool overflows = TreeNode.CellHeaderSize + key.Length + value.Length > TreeNode.CellSizeMax;
        if (index >= 0 && !overflows) FreeOverflow(leaf, index);
        var chain = index >= 0 && leaf.Overflows(index) ? OverflowChain.Of(leaf.Value(index)) : default;
        var cell = TreeNode.MakeCell(_cell, key, overflows ? chain.Overwrite(pages, value) : value, overflows);
        if (index >= 0 && leaf.Cell(index).Length == cell.Length)
        {
            cell.CopyTo(leaf.Cell(index));
            return true;
        }

        if (index >= 0) leaf.Remove(index);
        Insert(leaf, index >= 0 ? index : ~index, cell);
        return true;
    }

    /// <summary>Returns the length of the removed value, or -1 if the key does not exist.</summary>
    public int Remove(int root, ReadOnlySpan<byte> key)
    {
        var node = Descend(root, key);
        int index = node.Search(key);
        if (index < 0) return -1;
        node = Edit(node.Page.Id);
        int length = node.Overflows(index) ? OverflowChain.Of(node.Value(index)).Length : node.Value(index).Length;
        FreeOverflow(node, index);
        node.Remove(index);
        if (node.Count > 0 && node.Page.Used < Page.PayloadSize / 3 && _path.Count > 0) node = Merge(node);
        while (node.Count == 0 && _path.Count > 0)
        {
            pages.Free(node.Page.Id);
            (node, index) = EditParent();
            node.Remove(index);
        }

        while (_path.Count == 0 && !node.IsLeaf && node.Count == 1)
        {
            var child = Edit(node.Child(0));
            node.Remove(0);
            child.MoveTo(node, 0);
            node.Page.Level--;
            pages.Free(child.Page.Id);
        }

        return length;
    }

    public void Drop(int root)
    {
        pages.LimitMemory();
        var node = new TreeNode(pages.Read(root).CopyTo(Page.Uninitialized()));
        for (int i = 0; i < node.Count; i++)
        {
            if (node.IsLeaf) FreeOverflow(node, i);
            else Drop(node.ReadChild(pages, i).Page.Id);
        }

        pages.Free(root);
    }

    /// <summary>Copies a tree into full pages and returns the new root.</summary>
    public int Copy(IPageReader source, int root)
    {
        int copy = Create(source.Read(root).Type);
        using var cursor = new TreeCursor(source, root);
        for (bool more = cursor.Seek([]); more; more = cursor.Move(1)) Put(copy, cursor.Key, cursor.Value);
        return copy;
    }

    private TreeNode Descend(int root, ReadOnlySpan<byte> key)
    {
        cancellation.ThrowIfCancellationRequested();
        pages.LimitMemory();
        _path.Clear();
        _isRightmost = true;
        var node = new TreeNode(pages.Read(root));
        while (!node.IsLeaf)
        {
            int index = node.ChildIndexOf(key);
            _isRightmost &= index == node.Count - 1;
            _path.Add((node.Page.Id, index));
            node = node.ReadChild(pages, index);
        }

        return node;
    }

    private void Insert(TreeNode node, int index, ReadOnlySpan<byte> cell)
    {
        while (!node.Fits(cell.Length))
        {
            if (_path.Count == 0) node = PushDown(node);
            var right = NewSibling(node);
            // Ascending keys leave full pages behind.
            int leftCount = _isRightmost && index == node.Count ? index : BalancedSplit(node, index, cell.Length);
            node.MoveTo(right, index < leftCount ? leftCount - 1 : leftCount);
            if (index < leftCount) node.Insert(index, cell);
            else right.Insert(index - leftCount, cell);
            cell = TreeNode.MakeCell(_cell, right.Key(0), BitConverter.GetBytes(right.Page.Id));
            (node, index) = EditParent();
            index++;
        }

        node.Insert(index, cell);
    }

    /// <summary>How many cells, the new one included, stay on the left so that the halves differ least.</summary>
    private static int BalancedSplit(TreeNode node, int index, int cellSize)
    {
        int total = node.Page.Used + cellSize + TreeNode.SlotSize;
        for (int count = 0, left = 0; ; count++)
        {
            int size = TreeNode.SlotSize + (count == index ? cellSize : node.Cell(count < index ? count : count - 1).Length);
            if (2 * left + size >= total) return count;
            left += size;
        }
    }

    /// <summary>Moves the content of the root into its only child, and returns that child.</summary>
    private TreeNode PushDown(TreeNode root)
    {
        var child = NewSibling(root);
        root.MoveTo(child, 0);
        root.Page.Level++;
        root.Insert(0, TreeNode.MakeCell(stackalloc byte[TreeNode.CellHeaderSize + sizeof(int)], [], BitConverter.GetBytes(child.Page.Id)));
        _path.Add((root.Page.Id, 0));
        return child;
    }

    /// <summary>Merges a leaf with a neighbour if they fit in one page. Returns the emptied leaf, to which the path then leads.</summary>
    private TreeNode Merge(TreeNode leaf)
    {
        var (parentId, index) = _path[^1];
        var parent = new TreeNode(pages.Read(parentId));
        for (int other = index - 1; other <= index + 1; other += 2)
        {
            if ((uint)other >= parent.Count || parent.ReadChild(pages, other).Page.Used + leaf.Page.Used > Page.PayloadSize) continue;
            int rightIndex = Math.Max(index, other);
            var right = Edit(parent.Child(rightIndex));
            right.MoveTo(Edit(parent.Child(rightIndex - 1)), 0);
            _path[^1] = (parentId, rightIndex);
            return right;
        }

        return leaf;
    }

    private TreeNode NewSibling(TreeNode node)
    {
        var page = pages.Allocate(node.Page.Type);
        page.Level = node.Page.Level;
        return new TreeNode(page);
    }

    private (TreeNode Parent, int Index) EditParent()
    {
        var (id, index) = _path[^1];
        _path.RemoveAt(_path.Count - 1);
        return (Edit(id), index);
    }

    private TreeNode Edit(int id) => new(pages.Write(id));

    private void FreeOverflow(TreeNode leaf, int index)
    {
        if (!leaf.Overflows(index)) return;
        foreach (var page in OverflowChain.Of(leaf.Value(index)).Pages(pages)) pages.Free(page.Id);
    }
}
