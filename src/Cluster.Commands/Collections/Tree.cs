using System.Buffers.Binary;
using Cluster.Commands.Lists;

namespace Cluster.Commands.Collections;

/// <summary>
/// A sequence of entries in a collection: a B+ tree that counts its elements, so that a rank is found as fast as a key.
/// Use it either by key, in the order of the keys' bytes, or with <see cref="InsertAt"/> as a list.
/// A tree of one leaf lies in the head. Small leaves are merged; a branch stays until it is empty.
/// </summary>
internal sealed partial class Tree
{
    private const int LeafBytesMax = 500;

    private readonly Keyspace _keys;
    private readonly PageSet _pages;
    private readonly Trash _trash;
    private readonly CollectionNotes _notes;
    private readonly Page _inline = new();

    /// <summary>The branches from the root to the leaf of the last search. There may be spare ones after them.</summary>
    private readonly List<Branch> _path = [];

    private Branch? _sibling;
    private uint _root;
    private int _height;

    /// <summary>The entries outside the end buffer. Private members count ranks among these.</summary>
    private long _inLeaves;

    // The place that the last search found.
    private Page _leaf = null!;
    private int _offset;
    private int _index;

    /// <summary>The branches of the path have read their counts, and <see cref="_rank"/> is known.</summary>
    private bool _isCounted;

    private long _rank;

    internal Tree(Keyspace keys, PageSet pages, Trash trash, CollectionNotes notes) =>
        (_keys, _pages, _trash, _notes) = (keys, pages, trash, notes);

    public long Count => _inLeaves + _buffered;

    /// <summary>It has more than one level of branches.</summary>
    internal bool IsDeep => _height > 1;

    internal (uint Root, int Height, long InLeaves) Shape => (_root, _height, _inLeaves);

    /// <summary>The only leaf, while the height is 0.</summary>
    internal ReadOnlySpan<byte> Inline => _inline.Span;

    private Branch Parent => _path[_height - 1];

    private int LeafCount => (int)(_height == 0 ? _inLeaves : Parent.CountOf(Parent.Index));

    private Entry Found => new(_pages, _leaf.Span, _offset);

    /// <summary>The number of entries whose keys are lower than this one.</summary>
    public long RankOf(scoped ReadOnlySpan<byte> key, out bool found)
    {
        if (TrySeekBuffered(key, out found)) return _inLeaves + _index;
        found = SeekKey(key);
        CountPath();
        return _rank;
    }

    public bool TryFind(scoped ReadOnlySpan<byte> key, out Entry entry)
    {
        if (!TrySeekBuffered(key, out bool found)) found = SeekKey(key);
        entry = found ? Found : default;
        return found;
    }

    /// <param name="rank">From 0 to below <see cref="Count"/>.</param>
    public Entry At(long rank)
    {
        Locate(rank);
        return Found;
    }

    /// <summary>Up to <paramref name="count"/> entries from that rank on, up or down. The tree must not change meanwhile.</summary>
    public Enumerator Read(long rank, long count = long.MaxValue, bool backwards = false) => new(this, rank, count, backwards);

    public Enumerator GetEnumerator() => Read(0);

    /// <summary>Returns true if the key is new.</summary>
    public bool Set(scoped ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value)
    {
        Spill();
        bool found = SeekKey(key);
        Write(key, value, replaces: found);
        return !found;
    }

    /// <summary>Returns false if there is no such key.</summary>
    public bool Remove(scoped ReadOnlySpan<byte> key)
    {
        if (TrySeekBuffered(key, out bool found)) return found && RemoveBuffered(_inLeaves + _index, 1) == 1;
        if (!SeekKey(key)) return false;
        RemoveFound(1);
        return true;
    }

    /// <param name="rank">From 0 to <see cref="Count"/>.</param>
    public void InsertAt(long rank, scoped ReadOnlySpan<byte> value)
    {
        _notes.Inserting(rank, value);
        var key = ElementChecksum.KeyOf(value, stackalloc byte[ElementChecksum.Bytes]);
        if ((rank == 0 || rank == Count) && TryBuffer(key, value, isFirst: rank == 0)) return;
        Spill();
        SeekRank(rank, Count);
        Write(key, value, replaces: false);
    }

    /// <summary>Replaces an element of a list.</summary>
    public void SetAt(long rank, scoped ReadOnlySpan<byte> value)
    {
        _notes.Begin(NoteCode.LSet)?.Add(rank).Add(value);
        WriteAt(rank, ElementChecksum.KeyOf(value, stackalloc byte[ElementChecksum.Bytes]), value, replaces: true);
    }

    /// <summary>Replaces the entry at that rank, or inserts one before it. In a tree by key, the two must have the same key.</summary>
    public void WriteAt(long rank, scoped ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value, bool replaces)
    {
        Spill();
        SeekRank(rank, Count - 1);
        Write(key, value, replaces);
    }

    /// <summary>The range must lie within the tree. If the trash takes it, the work is logarithmic.</summary>
    public void RemoveRange(long rank, long count)
    {
        _notes.Removing(rank, count);
        bool isTrashed = _trash.Takes(count);
        count -= RemoveBuffered(rank, count);
        while (count > 0)
        {
            SeekRank(rank - LeavesRank, _inLeaves - count);
            if (count > 1 || isTrashed) CountPath();
            if (isTrashed && TryCutSubtree(ref count)) continue;
            int entries = count == 1 ? 1 : (int)Math.Min(count, LeafCount - _index);
            if (isTrashed && _trash.HoldsMembers) _trash.AddEntries(_leaf.Span[_offset..Entry.Skip(_leaf.Span, _offset, entries)]);
            RemoveFound(entries);
            count -= entries;
        }
    }

    internal void Load(ReadOnlySpan<byte> head, ref int at)
    {
        _inLeaves = Varint.Read(head, ref at);
        bool hasBuffer = (head[at] & BufferFlag) != 0;
        _height = head[at++] & ~BufferFlag;
        int length = _height == 0 ? (int)Varint.Read(head, ref at) : sizeof(uint);
        if (_height == 0) _inline.Assign(head.Slice(at, length));
        else _root = BinaryPrimitives.ReadUInt32LittleEndian(head[at..]);
        at += length;
        if (hasBuffer) LoadBuffer(head, ref at);
    }

    internal void Save(ByteBuffer head)
    {
        head.AppendVarint(_inLeaves);
        head.Append((byte)(_height | (HasBuffer ? BufferFlag : 0)));
        if (_height > 0)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(head.Reserve(sizeof(uint)), _root);
        }
        else
        {
            head.AppendVarint(_inline.Length);
            head.Append(_inline.Span);
        }

        if (HasBuffer) SaveBuffer(head);
    }

    internal void Reset()
    {
        (_inLeaves, _buffered, _height) = (0, 0, 0);
        _buffer.Clear();
        _inline.Reset();
        _leaf = null!;
        _sibling?.Reset();
        foreach (var branch in _path) branch.Reset();
    }

    private Branch LoadBranch(int depth, uint number)
    {
        if (depth == _path.Count) _path.Add(new Branch(_keys, _pages));
        _path[depth].Load(number);
        return _path[depth];
    }

    private Branch CountBranch(int depth)
    {
        _path[depth].ReadCounts(depth == 0 ? _inLeaves : _path[depth - 1].CountOf(_path[depth - 1].Index));
        return _path[depth];
    }

    /// <summary>Before or after an edit, but not within one: the counts must agree with <see cref="_inLeaves"/>.</summary>
    private void CountPath()
    {
        if (_isCounted) return;
        (_isCounted, _rank) = (true, _index);
        for (int depth = 0; depth < _height; depth++) _rank += CountBranch(depth).Before(_path[depth].Index);
    }

    private bool SeekKey(scoped ReadOnlySpan<byte> key)
    {
        _pages.Trim();
        _keys.Spend(2 + key.Length / 128);
        uint number = _root;
        bool isFirst = true, isLast = true, isImplied = true;
        for (int depth = 0; depth < _height; depth++)
        {
            var branch = LoadBranch(depth, number);
            number = branch.SelectKey(key);
            isFirst &= branch.Index == 0;
            isLast &= branch.IsAtEnd;
            isImplied &= branch.IsImplied;
        }

        _leaf = _height == 0 ? _inline : _pages.Get(number);
        int before = _offset = 0;
        _index = EntrySearch.PassLower(_leaf.Span, key, ref _offset, ref before, out bool found);
        _isCounted = false;
        // More changes tend to follow at an end, so a change makes that leaf the implied one.
        if ((isFirst || isLast) && !isImplied) CountPath();
        return found;
    }

    private void SeekRank(long rank, long rankMax)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(rank);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(rank, rankMax);
        _pages.Trim();
        _keys.Spend(2);
        (_isCounted, _rank) = (rank > 0, rank);
        uint number = _root;
        bool isImplied = true;
        for (int depth = 0; depth < _height; depth++)
        {
            var branch = LoadBranch(depth, number);
            number = _isCounted ? CountBranch(depth).SelectRank(ref rank) : branch.SelectFirst();
            isImplied &= branch.IsImplied;
        }

        _leaf = _height == 0 ? _inline : _pages.Get(number);
        _index = (int)rank;
        _offset = _isCounted && _index == LeafCount ? _leaf.Length : Entry.Skip(_leaf.Span, 0, _index);
        if (!isImplied) CountPath();
    }

    private ReadOnlySpan<byte> Encode(scoped ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value) => Count < uint.MaxValue
        ? Entry.Encode(_keys, _pages, key, value)
        : throw new CommandLimitException("ERR the collection is too large: it has at most 4294967295 elements");

    private void Write(scoped ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value, bool replaces)
    {
        var encoded = Encode(key, value);
        if (replaces) Found.FreeValue();
        EditLeaf(replaces ? Found.End - _offset : 0, encoded, replaces ? 0 : 1);
        if (_leaf.Length <= LeafBytesMax) return;
        CountPath();
        if (LeafCount > 1) SplitLeaf(SplitPoint(LeafCount));
    }

    private void EditLeaf(int removed, scoped ReadOnlySpan<byte> inserted, int elements)
    {
        _leaf.Splice(_offset, removed, inserted);
        _pages.Changed(_height == 0 ? null : _leaf);
        _inLeaves += elements;
        for (int depth = 0; depth < _height && elements != 0; depth++)
        {
            if (_isCounted) _path[depth].Add(elements);
            else _path[depth].AddInPlace(elements);
        }
    }

    /// <summary>At either end of the tree the new part is split off alone, so that appending leaves full nodes behind.</summary>
    private int SplitPoint(int parts) => _rank == 0 ? 1 : _rank == _inLeaves - 1 ? parts - 1 : parts / 2;

    private void SplitLeaf(int kept)
    {
        int entries = LeafCount;
        if (_height == 0)
        {
            _leaf = _pages.Allocate();
            _leaf.Append(_inline.Span);
            _inline.Clear();
            AddRoot(_leaf.Number);
        }

        var last = new Entry(_pages, _leaf.Span, Entry.Skip(_leaf.Span, 0, kept - 1));
        var right = _pages.Allocate();
        right.Append(_leaf.Span[last.End..]);
        var first = new Entry(_pages, right.Span, 0).Key;
        Parent.SplitChild(first[..Math.Min(first.Length, first.CommonPrefixLength(last.Key) + 1)], right.Number, entries - kept);
        _leaf.Truncate(last.End);

        for (int depth = _height - 1; _path[depth].MustSplit; depth--)
        {
            if (depth == 0)
            {
                AddRoot(_root);
                depth++;
            }

            _sibling ??= new Branch(_keys, _pages);
            var separator = _path[depth].MoveTo(_sibling, SplitPoint(_path[depth].Children));
            _path[depth - 1].SplitChild(separator, _sibling.Number, _sibling.Total);
        }
    }

    private void AddRoot(uint child)
    {
        var root = _path.Count > _height ? _path[^1] : new Branch(_keys, _pages);
        _path.Remove(root);
        _path.Insert(0, root);
        root.Create(child, _inLeaves);
        (_root, _height) = (root.Number, _height + 1);
    }

    /// <summary>Before entries are removed at the found place. Returns their bytes.</summary>
    private int FreeValues(int entries)
    {
        int end = _offset;
        for (int i = 0; i < entries; i++)
        {
            var entry = new Entry(_pages, _leaf.Span, end);
            entry.FreeValue();
            end = entry.End;
        }

        return end - _offset;
    }

    private void RemoveFound(int entries)
    {
        EditLeaf(FreeValues(entries), default, -entries);
        if (_height == 0 || _leaf.Length >= LeafBytesMax / 4) return;
        CountPath();
        // A leaf at either end is about to be emptied or filled, as in a queue.
        bool isAtEnd = _rank == 0 || _rank == _inLeaves;
        if (_leaf.Length == 0) RemoveLeaf();
        else if (Parent.Children > 1 && !isAtEnd) MergeLeaf();
        Shrink();
    }

    /// <summary>Moves the largest subtree to the trash that begins at the found place and has at most that many entries.</summary>
    private bool TryCutSubtree(ref long count)
    {
        if (_height == 0 || _index > 0 || LeafCount > count) return false;
        // An only child goes with its branch, so no branch becomes empty.
        int depth = _height - 1;
        while (depth > 0 && _path[depth].Index == 0 && _path[depth].Total <= count) depth--;
        var branch = _path[depth];
        long entries = branch.CountOf(branch.Index);
        _trash.Add(branch.PageOf(branch.Index), _height - 1 - depth);
        for (int above = 0; above <= depth; above++) _path[above].Add(-entries);
        branch.Remove(branch.Index);
        _inLeaves -= entries;
        count -= entries;
        Shrink();
        return true;
    }

    private void RemoveLeaf()
    {
        _pages.Free(_leaf.Number);
        // The root has at least two children.
        int depth = _height - 1;
        for (; _path[depth].Children == 1; depth--) _path[depth].Free();
        _path[depth].Remove(_path[depth].Index);
    }

    private void MergeLeaf()
    {
        int second = Math.Max(1, Parent.Index);
        var (left, right) = (_pages.Get(Parent.PageOf(second - 1)), _pages.Get(Parent.PageOf(second)));
        if (left.Length + right.Length > LeafBytesMax) return;
        left.Append(right.Span);
        _pages.Changed(left);
        _pages.Free(right.Number);
        Parent.Remove(second);
    }

    private void Shrink()
    {
        while (_path[0].Children == 1)
        {
            _root = _path[0].PageOf(0);
            _path[0].Free();
            if (--_height == 0)
            {
                _inline.Assign(_pages.Get(_root).Span);
                _pages.Free(_root);
                return;
            }

            LoadBranch(0, _root).ReadCounts(_inLeaves);
        }
    }

    public ref struct Enumerator
    {
        private readonly Tree _tree;
        private readonly int _step;
        private ReadOnlySpan<byte> _leaf;
        private int _index;
        private long _left;

        internal Enumerator(Tree tree, long rank, long count, bool backwards)
        {
            _tree = tree;
            _step = backwards ? -1 : 1;
            _left = rank < 0 || rank >= tree.Count ? 0 : Math.Min(count, backwards ? rank + 1 : tree.Count - rank);
            Rank = rank - _step;
        }

        public Entry Current { get; private set; }

        /// <summary>The rank of the current entry.</summary>
        public long Rank { get; private set; }

        public readonly Enumerator GetEnumerator() => this;

        public bool MoveNext()
        {
            if (_left <= 0) return false;
            _left--;
            Rank += _step;
            _index += _step;
            _tree._keys.Spend();
            int offset = _step > 0 ? Current.End : _index < 0 ? _leaf.Length : Entry.Skip(_leaf, 0, _index);
            if (offset == _leaf.Length)
            {
                _tree._keys.Ahead.Note(_tree, _tree._pages, Rank, _left + 1, backwards: _step < 0);
                _tree.Locate(Rank);
                _leaf = _tree._leaf.Span;
                (offset, _index) = (_tree._offset, _tree._index);
            }

            Current = new Entry(_tree._pages, _leaf, offset);
            return true;
        }
    }
}
