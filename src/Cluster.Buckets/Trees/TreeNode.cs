using System.Buffers.Binary;

namespace Cluster.Buckets.Trees;

/// <summary>
/// A page of a B+tree: sorted slots at the start, cells at the end, zeros between. The value of a branch cell is a child.
/// The key of a branch's first cell is ignored: that child takes everything below the second key.
/// </summary>
internal readonly struct TreeNode(Page page)
{
    public const int SlotSize = 2;
    public const int CellHeaderSize = 4;

    /// <summary>Two cells always fit in a page, so one split always makes room.</summary>
    public const int CellSizeMax = Page.PayloadSize / 2 - SlotSize;

    private const int OverflowFlag = 0x8000;

    public Page Page => page;

    public int Count => page.Count;

    public bool IsLeaf => page.Level == 0;

    public static Span<byte> MakeCell(Span<byte> buffer, ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value, bool overflows = false)
    {
        BinaryPrimitives.WriteInt32LittleEndian(buffer, key.Length | (value.Length | (overflows ? OverflowFlag : 0)) << 16);
        key.CopyTo(buffer[CellHeaderSize..]);
        value.CopyTo(buffer[(CellHeaderSize + key.Length)..]);
        return buffer[..(CellHeaderSize + key.Length + value.Length)];
    }

    public ReadOnlySpan<byte> Key(int index)
    {
        int at = Slot(index);
        return page.Bytes.AsSpan(at + CellHeaderSize, page.Field<ushort>(at));
    }

    public Span<byte> Cell(int index)
    {
        int at = Slot(index);
        return page.Bytes.AsSpan(at, CellHeaderSize + page.Field<ushort>(at) + (page.Field<ushort>(at + 2) & ~OverflowFlag));
    }

    public ReadOnlySpan<byte> Value(int index) => Cell(index)[(CellHeaderSize + page.Field<ushort>(Slot(index)))..];

    public bool Overflows(int index) => (page.Field<ushort>(Slot(index) + 2) & OverflowFlag) != 0;

    public int Child(int index) => BinaryPrimitives.ReadInt32LittleEndian(Value(index));

    /// <param name="scratch">Used only for a leaf.</param>
    public TreeNode ReadChild(IPageReader pages, int index, byte[]? scratch = null)
    {
        var child = pages.Read(Child(index), page.Level == 1 ? scratch : null);
        return child.Level == page.Level - 1 && child.Type == page.Type
            ? new TreeNode(child)
            : throw BucketException.Corrupt($"page {child.Id} cannot be a child of page {page.Id}");
    }

    /// <summary>The index of the key, or the complement of the index at which it belongs.</summary>
    public int Search(ReadOnlySpan<byte> key)
    {
        int low = IsLeaf ? 0 : 1, high = Count - 1;
        while (low <= high)
        {
            int middle = (low + high) >>> 1, order = Compare(Key(middle), key);
            if (order == 0) return middle;
            if (order < 0) low = middle + 1;
            else high = middle - 1;
        }

        return ~low;
    }

    public int ChildIndexOf(ReadOnlySpan<byte> key) => Search(key) is var index && index >= 0 ? index : ~index - 1;

    public bool Fits(int cellSize) => page.Used + cellSize + SlotSize <= Page.PayloadSize;

    public void Insert(int index, ReadOnlySpan<byte> cell)
    {
        if (page.ContentStart - cell.Length < SlotOffset(Count + 1)) Compact();
        page.Bytes.AsSpan(SlotOffset(index)..SlotOffset(Count)).CopyTo(page.Bytes.AsSpan(SlotOffset(index + 1)));
        Slot(index) = page.ContentStart -= (ushort)cell.Length;
        cell.CopyTo(page.Bytes.AsSpan(page.ContentStart));
        page.Used += (ushort)(cell.Length + SlotSize);
        page.Count++;
    }

    public void Remove(int index)
    {
        var cell = Cell(index);
        page.Used -= (ushort)(cell.Length + SlotSize);
        cell.Clear();
        page.Bytes.AsSpan(SlotOffset(index + 1)..SlotOffset(Count)).CopyTo(page.Bytes.AsSpan(SlotOffset(index)));
        Slot(--page.Count) = 0;
    }

    /// <summary>Moves the cells from an index on to the end of another node.</summary>
    public void MoveTo(TreeNode target, int start)
    {
        for (int i = start; i < Count; i++) target.Insert(target.Count, Cell(i));
        while (Count > start) Remove(Count - 1);
    }

    private static int Compare(ReadOnlySpan<byte> a, ReadOnlySpan<byte> b) =>
        BinaryPrimitives.TryReadUInt64BigEndian(a, out ulong x) && BinaryPrimitives.TryReadUInt64BigEndian(b, out ulong y) && x != y
            ? x < y ? -1 : 1
            : a.SequenceCompareTo(b);

    private static int SlotOffset(int index) => Page.HeaderSize + index * SlotSize;

    private ref ushort Slot(int index) => ref page.Field<ushort>(SlotOffset(index));

    private void Compact()
    {
        Span<byte> packed = stackalloc byte[Page.Size];
        int start = Page.Size;
        for (int i = 0; i < Count; i++)
        {
            var cell = Cell(i);
            cell.CopyTo(packed[(start -= cell.Length)..]);
            Slot(i) = (ushort)start;
        }

        packed[SlotOffset(Count)..].CopyTo(page.Bytes.AsSpan(SlotOffset(Count)));
        page.ContentStart = (ushort)start;
    }
}
