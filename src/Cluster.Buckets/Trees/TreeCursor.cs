using System.Buffers;

namespace Cluster.Buckets.Trees;

/// <summary>A position in a B+tree that does not change meanwhile. Key and value are valid until the cursor moves.</summary>
internal sealed class TreeCursor : IDisposable
{
    private readonly IPageReader _pages;

    /// <summary>By level: the leaf comes first.</summary>
    private readonly (TreeNode Node, int Index)[] _path;
    private byte[]? _scratch;

    public TreeCursor(IPageReader pages, int root)
    {
        var page = pages.Read(root);
        (_pages, _path) = (pages, new (TreeNode, int)[page.Level + 1]);
        _path[^1].Node = new TreeNode(page);
        if (page.Type == PageType.Data) _scratch = ArrayPool<byte>.Shared.Rent(Page.Size);
    }

    public ReadOnlySpan<byte> Key => _path[0].Node.Key(_path[0].Index);

    public ReadOnlySpan<byte> Value
    {
        get
        {
            var (leaf, index) = _path[0];
            return leaf.Overflows(index) ? OverflowChain.Of(leaf.Value(index)).Read(_pages) : leaf.Value(index);
        }
    }

    /// <summary>Goes to exactly that key.</summary>
    public bool Find(ReadOnlySpan<byte> key)
    {
        for (int level = _path.Length - 1; level > 0; level--) Enter(level, _path[level].Node.ChildIndexOf(key));
        int index = _path[0].Node.Search(key);
        _path[0].Index = index >= 0 ? index : ~index;
        return index >= 0;
    }

    /// <summary>Goes to the first key that is not below the given one.</summary>
    public bool Seek(ReadOnlySpan<byte> key) => Find(key) || _path[0].Index < _path[0].Node.Count || Move(1);

    /// <summary>Goes to the last key below the given one.</summary>
    public bool SeekBefore(ReadOnlySpan<byte> key)
    {
        Find(key);
        return Move(-1);
    }

    /// <param name="step">1 or -1.</param>
    public bool Move(int step)
    {
        int level = 0;
        while ((uint)(_path[level].Index + step) >= (uint)_path[level].Node.Count)
            if (++level == _path.Length) return false;
        int index = _path[level].Index + step;
        for (; level > 0; level--)
        {
            Enter(level, index);
            index = step > 0 ? 0 : _path[level - 1].Node.Count - 1;
        }

        _path[0].Index = index;
        return true;
    }

    public void Dispose()
    {
        if (_scratch is not null) ArrayPool<byte>.Shared.Return(_scratch);
        _scratch = null;
    }

    private void Enter(int level, int index)
    {
        _path[level].Index = index;
        var (parent, held) = (_path[level].Node, _path[level - 1].Node.Page);
        if (held.Bytes is null || held.Id != parent.Child(index)) _path[level - 1].Node = parent.ReadChild(_pages, index, _scratch);
    }
}
