using System.Text;
using static System.Buffers.Binary.BinaryPrimitives;

namespace Cluster.Node.Verbs.Finding;

/// <summary>A table as sqlite_schema lists it.</summary>
/// <param name="Root">0 for a virtual table.</param>
internal sealed record StoredTable(string Name, uint Root, string Definition);

/// <summary>Walks the b-trees of one state of a SQLite file (sqlite.org/fileformat2.html).</summary>
/// <param name="linked">Gets each page that the walk meets, and the page that refers to it.</param>
internal sealed class TableTree(Func<uint, byte[]> read, Action<uint, uint>? linked = null)
{
    public const uint SchemaRoot = 1;

    private const int FileHeaderBytes = 100, ReservedBytesOffset = 20, EncodingOffset = 56;
    private const byte IndexBranch = 2, TableBranch = 5, IndexLeaf = 10, TableLeaf = 13;

    /// <summary>SQLite refuses deeper trees too.</summary>
    private const int DepthMax = 20;

    private readonly byte[] _header = read(SchemaRoot);

    /// <param name="rowId">Null in a table WITHOUT ROWID.</param>
    public delegate void RowVisitor(long? rowId, ReadOnlySpan<byte> record);

    private int UsableBytes => _header.Length - _header[ReservedBytesOffset];

    private Encoding TextEncoding => ReadInt32BigEndian(_header.AsSpan(EncodingOffset)) switch
    {
        2 => Encoding.Unicode,
        3 => Encoding.BigEndianUnicode,
        _ => Encoding.UTF8,
    };

    /// <summary>By name, which ignores case.</summary>
    public Dictionary<string, StoredTable> ReadTables()
    {
        var tables = new Dictionary<string, StoredTable>(StringComparer.OrdinalIgnoreCase);
        Walk(SchemaRoot, static _ => true, (_, record) =>
        {
            if (ColumnsOf(record) is not [var type, var name, _, var root, var definition]) return;
            if (TextEncoding.GetString(type) != "table") return;
            var table = new StoredTable(TextEncoding.GetString(name), root.Aggregate(0u, (sum, next) => sum << 8 | next),
                TextEncoding.GetString(definition));
            tables[table.Name] = table;
        });
        return tables;
    }

    /// <summary>Visits the rows below a page.</summary>
    /// <param name="enters">False leaves out that page and all below it.</param>
    public void Walk(uint page, Func<uint, bool> enters, RowVisitor visit) => Walk(page, enters, visit, depth: 0);

    private static long ReadVarint(ReadOnlySpan<byte> bytes, ref int at)
    {
        long value = 0;
        for (int count = 0; count < 8; count++)
        {
            byte next = bytes[at++];
            value = value << 7 | (next & 0x7FL);
            if (next < 0x80) return value;
        }

        return value << 8 | bytes[at++];
    }

    /// <summary>The stored bytes of each column. The integers 0 and 1 have none, and neither is the root of a stored table.</summary>
    private static List<byte[]> ColumnsOf(ReadOnlySpan<byte> record)
    {
        List<byte[]> columns = [];
        int at = 0;
        int headerEnd = (int)ReadVarint(record, ref at);
        for (int value = headerEnd; at < headerEnd; value += columns[^1].Length)
        {
            long type = ReadVarint(record, ref at);
            long length = type switch { <= 4 => type, 5 => 6, 6 or 7 => 8, < 12 => 0, _ => (type - 12) / 2 };
            columns.Add(record.Slice(value, (int)length).ToArray());
        }

        return columns;
    }

    private void Walk(uint page, Func<uint, bool> enters, RowVisitor visit, int depth)
    {
        if (page == 0 || !enters(page)) return;
        byte[] bytes = read(page);
        int header = page == SchemaRoot ? FileHeaderBytes : 0;
        byte type = bytes[header];
        if (type is not (IndexBranch or TableBranch or IndexLeaf or TableLeaf) || depth > DepthMax)
            throw new NodeRefusedException($"page {page} of the archived database is damaged");
        bool isBranch = type is IndexBranch or TableBranch;
        int pointers = header + (isBranch ? 12 : 8);
        for (int cell = 0, cells = ReadUInt16BigEndian(bytes.AsSpan(header + 3)); cell < cells; cell++)
        {
            int at = ReadUInt16BigEndian(bytes.AsSpan(pointers + cell * sizeof(ushort)));
            if (isBranch) Descend(at);
            if (type != TableBranch) VisitCell(page, bytes, isBranch ? at + sizeof(uint) : at, hasRowId: type == TableLeaf, visit);
        }

        if (isBranch) Descend(header + 8);

        void Descend(int at)
        {
            uint child = ReadUInt32BigEndian(bytes.AsSpan(at));
            linked?.Invoke(child, page);
            Walk(child, enters, visit, depth + 1);
        }
    }

    private void VisitCell(uint page, byte[] bytes, int at, bool hasRowId, RowVisitor visit)
    {
        int length = (int)ReadVarint(bytes, ref at);
        long? rowId = hasRowId ? ReadVarint(bytes, ref at) : null;
        int local = LocalBytes(length, hasRowId);
        if (local == length)
        {
            visit(rowId, bytes.AsSpan(at, length));
            return;
        }

        byte[] record = new byte[length];
        bytes.AsSpan(at, local).CopyTo(record);
        uint next = ReadUInt32BigEndian(bytes.AsSpan(at + local));
        for (int filled = local; filled < length; filled += UsableBytes - sizeof(uint))
        {
            linked?.Invoke(next, page);
            byte[] overflow = read(next);
            overflow.AsSpan(sizeof(uint), Math.Min(length - filled, UsableBytes - sizeof(uint))).CopyTo(record.AsSpan(filled));
            next = ReadUInt32BigEndian(overflow);
        }

        visit(rowId, record);
    }

    /// <summary>The part of a record that lies in its cell. The rest is in overflow pages.</summary>
    private int LocalBytes(int length, bool hasRowId)
    {
        int most = hasRowId ? UsableBytes - 35 : (UsableBytes - 12) * 64 / 255 - 23;
        if (length <= most) return length;
        int least = (UsableBytes - 12) * 32 / 255 - 23;
        int remainder = least + (length - least) % (UsableBytes - sizeof(uint));
        return remainder <= most ? remainder : least;
    }
}
