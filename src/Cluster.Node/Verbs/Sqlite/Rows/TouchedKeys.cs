using System.Buffers.Binary;
using Cluster.Sqlite.Client;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>
/// The rowids and index keys in the pages that one sync replaces or frees, read by SQLite's file format. A page does not name its table,
/// and a free page may hold anything. So this finds too much, but no row can change without being found or being large.
/// </summary>
/// <param name="keyLengths">The numbers of leading columns of an index's records that are hashed.</param>
internal sealed class TouchedKeys(IReadOnlySet<int> keyLengths)
{
    /// <summary>With the cluster's pages of 4,096 bytes, a cell holds at least this much of its record before any overflow page.</summary>
    public const int LocalBytes = 400;

    private const byte IndexInterior = 2, TableInterior = 5, IndexLeaf = 10, TableLeaf = 13;
    private const int FileHeaderBytes = 100;

    private readonly int _keyLengthMax = keyLengths.DefaultIfEmpty().Max();
    private readonly HashSet<uint> _written = [];

    /// <summary>The pages to which the replaced and the freed pages have pointed.</summary>
    private readonly Queue<uint> _oldChildren = [];

    public HashSet<long> Rowids { get; } = [];

    public HashSet<int> KeyHashes { get; } = [];

    /// <summary>SQLite overwrites a large value of the same size in place, which changes no page of the tree.</summary>
    public bool MayHaveOverwritten { get; private set; }

    /// <summary>Keys that a built-in collation takes for equal have the same hash.</summary>
    public static int HashOf(object?[] key) => key.Aggregate(0, (hash, value) => HashCode.Combine(hash, value switch
    {
        long number => ((double)number).GetHashCode(),
        double number => number.GetHashCode(),
        string or RawText or byte[] => HashOfBytes(SqlValues.BytesOf(value)),
        _ => 0,
    }));

    public void NoteOld(uint number, ReadOnlySpan<byte> old, ReadOnlySpan<byte> replacement)
    {
        // An overflow page begins with the number of the next one.
        if (!Read(number, old, _oldChildren)) MayHaveOverwritten |= old[..sizeof(uint)].SequenceEqual(replacement[..sizeof(uint)]);
    }

    public void NoteNew(uint number, ReadOnlySpan<byte> page)
    {
        _written.Add(number);
        Read(number, page, children: null);
    }

    /// <summary>A DELETE without WHERE frees pages without writing them. Call after all other pages.</summary>
    /// <param name="read">Gives a page of the file as it is after the sync.</param>
    public void NoteFreed(uint firstTrunk, Func<uint, byte[]> read)
    {
        if (_oldChildren.Count == 0) return;

        // SQLite lists a freed page in the first trunk of the freelist, or makes it a new first trunk. Both write that trunk.
        HashSet<uint> free = [];
        for (uint trunk = firstTrunk; _written.Remove(trunk);)
        {
            byte[] page = read(trunk);
            uint NumberAt(int index) => BinaryPrimitives.ReadUInt32BigEndian(page.AsSpan(index * sizeof(uint)));
            long count = Math.Min(NumberAt(1), page.Length / sizeof(uint) - 2);
            for (int i = 0; i < count; i++) free.Add(NumberAt(2 + i));
            trunk = NumberAt(0);
        }

        while (_oldChildren.TryDequeue(out uint child))
        {
            if (free.Remove(child)) Read(child, read(child), _oldChildren);
        }
    }

    private static int HashOfBytes(ReadOnlySpan<byte> bytes)
    {
        var hash = new HashCode();
        foreach (byte one in bytes.TrimEnd((byte)' ')) hash.Add(one | 0x20);
        return hash.ToHashCode();
    }

    /// <summary>Gives 0 at the end of the bytes.</summary>
    private static long TakeVarint(ref ReadOnlySpan<byte> bytes)
    {
        long value = 0;
        for (int count = 1; !bytes.IsEmpty; count++)
        {
            byte next = bytes[0];
            bytes = bytes[1..];
            if (count == 9) return (value << 8) | next;
            value = (value << 7) | (next & 0x7fL);
            if (next < 0x80) break;
        }

        return value;
    }

    private static long WidthOf(long serialType) => serialType switch
    {
        >= 12 => (serialType - 12) / 2,
        >= 1 and <= 4 => serialType,
        5 => 6,
        6 or 7 => 8,
        _ => 0,
    };

    private static int HashOfValue(long serialType, ReadOnlySpan<byte> bytes)
    {
        if (serialType >= 12) return HashOfBytes(bytes);
        if (serialType == 7) return BinaryPrimitives.ReadDoubleBigEndian(bytes).GetHashCode();
        long number = serialType == 9 ? 1 : bytes is [>= 0x80, ..] ? -1 : 0;
        foreach (byte one in bytes) number = (number << 8) | one;
        return ((double)number).GetHashCode();
    }

    /// <summary>False if it is no page of a tree.</summary>
    private bool Read(uint number, ReadOnlySpan<byte> page, Queue<uint>? children)
    {
        var header = page[(number == 1 ? FileHeaderBytes : 0)..];
        byte type = header[0];
        if (type is not (IndexInterior or TableInterior or IndexLeaf or TableLeaf)) return false;
        bool isInterior = type is IndexInterior or TableInterior;
        if (isInterior) children?.Enqueue(BinaryPrimitives.ReadUInt32BigEndian(header[8..]));
        var pointers = header[(isInterior ? 12 : 8)..];
        int count = Math.Min(BinaryPrimitives.ReadUInt16BigEndian(header[3..]), pointers.Length / sizeof(ushort));
        for (int i = 0; i < count; i++)
        {
            int offset = BinaryPrimitives.ReadUInt16BigEndian(pointers[(i * sizeof(ushort))..]);
            if (offset + sizeof(uint) > page.Length) continue;
            var cell = page[offset..];
            if (isInterior) children?.Enqueue(BinaryPrimitives.ReadUInt32BigEndian(cell));
            if (type != TableInterior) ReadCell(type, isInterior ? cell[sizeof(uint)..] : cell);
        }

        return true;
    }

    private void ReadCell(byte type, ReadOnlySpan<byte> cell)
    {
        TakeVarint(ref cell); // The size of the record.
        if (type == TableLeaf)
        {
            Rowids.Add(TakeVarint(ref cell));
            return;
        }

        var serialTypes = cell;
        long offset = TakeVarint(ref serialTypes);
        int hash = 0;
        for (int length = 1; length <= _keyLengthMax; length++)
        {
            long serialType = TakeVarint(ref serialTypes);
            long width = WidthOf(serialType);
            if (offset < 0 || offset > cell.Length - width) return;
            hash = HashCode.Combine(hash, HashOfValue(serialType, cell.Slice((int)offset, (int)width)));
            offset += width;
            if (keyLengths.Contains(length)) KeyHashes.Add(hash);
        }
    }
}
