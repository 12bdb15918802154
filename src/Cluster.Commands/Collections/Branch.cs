using System.Buffers.Binary;
using System.Runtime.Intrinsics;

namespace Cluster.Commands.Collections;

/// <summary>
/// An inner node of a <see cref="Tree"/>, with the child that a search has taken. Its page has an entry per child: the lowest key that the
/// child may hold, and the child's page. The first entry's key is ignored.
/// The numbers of elements below the children lie in a second, small page, because they change far more often. That page leaves out
/// one child, whose number follows from the total. Repeated changes at one end, as in a queue, therefore do not write it.
/// A search by key and most changes leave those numbers encoded. Only members that say so may be used before <see cref="ReadCounts"/>.
/// </summary>
internal sealed class Branch(Keyspace keys, PageSet pages)
{
    public const int ChildrenMax = 64;

    /// <summary>Long keys that differ late need long separators. A branch of those has few children, to stay cheap to write.</summary>
    private const int BytesMax = 8 << 10, FewChildren = 7;

    private readonly uint[] _counts = new uint[ChildrenMax + 1];
    private Page _entries = null!;
    private Page _countsPage = null!;

    /// <summary>What the counts were read from.</summary>
    private (Page? Page, int Version, long Total) _read;

    public uint Number { get; private set; }

    public int Children { get; private set; }

    /// <summary>The selected child.</summary>
    public int Index { get; private set; }

    /// <summary>After <see cref="SelectKey"/>: it is the last child.</summary>
    public bool IsAtEnd { get; private set; }

    /// <summary>The number of the selected child follows from the total. Needs no counts.</summary>
    public bool IsImplied => _countsPage.Span[0] == Index;

    public bool MustSplit => Children > (_entries.Length > BytesMax ? FewChildren : ChildrenMax);

    public long Total => Before(Children);

    public long CountOf(int child) => _counts[child];

    public uint PageOf(int child) => new Entry(pages, _entries.Span, Entry.Skip(_entries.Span, 0, child)).PageNumber;

    /// <summary>The elements below the children before that one.</summary>
    public long Before(int child)
    {
        // A tree has fewer than 2^32 elements, so the sum fits.
        ReadOnlySpan<uint> counts = _counts.AsSpan(0, child);
        var sums = Vector128<uint>.Zero;
        for (; counts.Length >= Vector128<uint>.Count; counts = counts[Vector128<uint>.Count..]) sums += Vector128.Create(counts);
        uint sum = Vector128.Sum(sums);
        foreach (uint count in counts) sum += count;
        return sum;
    }

    public void Load(uint number)
    {
        Number = number;
        (_entries, _countsPage) = (pages.Get(number), pages.Get(number | PageRange.CountsFlag));
        keys.Spend(4);
    }

    public void ReadCounts(long total)
    {
        if (_read == (_countsPage, _countsPage.Version, total)) return;
        _read = (_countsPage, _countsPage.Version, total);
        ReadOnlySpan<byte> bytes = _countsPage.Span;
        int implied = bytes[0];
        Children = Varint.ReadAll(bytes[1..], _counts);
        _counts[implied] = (uint)(total - Total);
    }

    /// <summary>Becomes a new branch with one child.</summary>
    public void Create(uint child, long count)
    {
        Allocate();
        Insert(0, default, child, count);
        Index = 0;
    }

    /// <summary>Selects the child that may hold the key, and returns its page. Needs no counts.</summary>
    public uint SelectKey(ReadOnlySpan<byte> key)
    {
        var entries = _entries.Span;
        var (index, selected) = _entries.Found;
        if (index > 0 && new Entry(pages, entries, selected).Key.SequenceCompareTo(key) > 0) (index, selected) = (0, 0);
        int next = Entry.Skip(entries, selected, 1);
        index += EntrySearch.PassLower(entries, key, ref next, ref selected, out bool found);
        _entries.Found = found ? (index + 1, next) : (index, selected);
        var child = new Entry(pages, entries, _entries.Found.Offset);
        (Index, IsAtEnd) = (_entries.Found.Index, child.End == entries.Length);
        return child.PageNumber;
    }

    /// <summary>Selects the first child, and returns its page. Needs no counts.</summary>
    public uint SelectFirst() => PageOf(Index = 0);

    /// <summary>Selects the child that holds the rank, or else the last one. Returns its page, and the rank within it.</summary>
    public uint SelectRank(ref long rank)
    {
        for (Index = 0; Index < Children - 1 && rank >= _counts[Index]; Index++) rank -= _counts[Index];
        return PageOf(Index);
    }

    /// <summary>The selected child has gained or lost elements. It becomes the implied one.</summary>
    public void Add(long elements)
    {
        _counts[Index] = (uint)(_counts[Index] + elements);
        _read.Total += elements;
        if (!IsImplied) SaveCounts(Index);
    }

    /// <summary>Like <see cref="Add"/>, but before <see cref="ReadCounts"/>. The implied child stays.</summary>
    public void AddInPlace(long elements)
    {
        if (IsImplied) return;
        _countsPage.AddToVarint(1 + Varint.Skip(_countsPage.Span[1..], Index), elements);
        pages.Changed(_countsPage);
    }

    /// <summary>The last elements of the selected child have moved to a new child after it.</summary>
    public void SplitChild(ReadOnlySpan<byte> separator, uint child, long count)
    {
        _counts[Index] -= (uint)count;
        Insert(Index + 1, separator, child, count);
    }

    /// <summary>Removes a child. The one before it has taken its elements, if it had any.</summary>
    public void Remove(int child)
    {
        int offset = Entry.Skip(_entries.Span, 0, child);
        _entries.Splice(offset, Entry.Skip(_entries.Span, offset, 1) - offset, default);
        pages.Changed(_entries);
        if (child > 0) _counts[child - 1] += _counts[child];
        _counts.AsSpan(child + 1, --Children - child).CopyTo(_counts.AsSpan(child));
        SaveCounts(Math.Max(0, child - 1));
    }

    /// <summary>Makes <paramref name="right"/> a new branch with the children from that one on. Returns the lowest key for it.</summary>
    public ReadOnlySpan<byte> MoveTo(Branch right, int child)
    {
        int offset = Entry.Skip(_entries.Span, 0, child);
        right.Allocate();
        right._entries.Append(_entries.Span[offset..]);
        right.Children = Children - child;
        _counts.AsSpan(child, right.Children).CopyTo(right._counts);
        right.SaveCounts(right.Children - 1);
        _entries.Truncate(offset);
        pages.Changed(_entries);
        Children = child;
        SaveCounts(0);
        return new Entry(pages, right._entries.Span, 0).Key;
    }

    public void Free() => Free(pages, Number);

    public static void Free(PageSet from, uint number)
    {
        var counts = from.Get(number | PageRange.CountsFlag);
        counts.Clear();
        from.Changed(counts);
        from.Free(number);
    }

    /// <summary>Lets go of the pages, which may be large.</summary>
    public void Reset() => (_entries, _countsPage, _read) = (null!, null!, default);

    private void Allocate()
    {
        Number = (_entries = pages.Allocate()).Number;
        _countsPage = pages.GetOrEmpty(Number | PageRange.CountsFlag);
        Children = 0;
    }

    private void Insert(int index, ReadOnlySpan<byte> separator, uint child, long count)
    {
        Span<byte> number = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(number, child);
        _entries.Splice(Entry.Skip(_entries.Span, 0, index), 0, Entry.Encode(keys, pages, separator, number));
        pages.Changed(_entries);
        _counts.AsSpan(index, Children++ - index).CopyTo(_counts.AsSpan(index + 1));
        _counts[index] = (uint)count;
        SaveCounts(index);
    }

    private void SaveCounts(int implied)
    {
        _read = default;
        uint count = _counts[implied];
        _counts[implied] = 0;
        _countsPage.Assign([(byte)implied]);
        _countsPage.AppendVarints(_counts.AsSpan(0, Children));
        _counts[implied] = count;
        pages.Changed(_countsPage);
    }
}
