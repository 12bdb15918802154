using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>A text value that is not valid UTF-8.</summary>
internal sealed record RawText(string Text, byte[] Bytes);

/// <summary>Rows as SQLite has them (docs/formats/sql-session.md). The writer and a local read both use this file.</summary>
internal static class PackedRows
{
    public static void Write(sqlite3_stmt row, RowBuffer to)
    {
        for (int i = 0, count = sqlite3_column_count(row); i < count; i++)
        {
            int type = sqlite3_column_type(row, i);
            var bytes = type is SQLITE_TEXT or SQLITE_BLOB ? BytesOf(row, i) : [];
            var head = to.GetSpan(1 + sizeof(long));
            head[0] = (byte)type;
            if (type == SQLITE_FLOAT) BinaryPrimitives.WriteDoubleLittleEndian(head[1..], sqlite3_column_double(row, i));
            else BinaryPrimitives.WriteInt64LittleEndian(head[1..], type == SQLITE_INTEGER ? sqlite3_column_int64(row, i) : bytes.Length);
            to.Advance(1 + WidthOf(type));
            to.Write(bytes);
        }
    }

    /// <summary>Of a text or blob.</summary>
    /// <exception cref="InsufficientMemoryException">SQLite could not produce them.</exception>
    public static ReadOnlySpan<byte> BytesOf(sqlite3_stmt row, int column)
    {
        int length = sqlite3_column_bytes(row, column); // This also turns UTF-16 into UTF-8.
        var bytes = sqlite3_column_blob(row, column);
        return bytes.Length == length ? bytes : throw new InsufficientMemoryException();
    }

    public static IEnumerable<object[]> Read(RowBuffer from, long start, long end, int columns)
    {
        for (long at = start; at < end;)
        {
            var row = new object[columns];
            for (int i = 0; i < columns; i++) row[i] = ReadValue(from, ref at);
            yield return row;
        }
    }

    private static int WidthOf(int type) => type switch
    {
        SQLITE_NULL => 0,
        SQLITE_INTEGER or SQLITE_FLOAT => sizeof(long),
        SQLITE_TEXT or SQLITE_BLOB => sizeof(int),
        _ => throw new InvalidDataException($"A value has the type {type}."),
    };

    private static object ReadValue(RowBuffer from, ref long at)
    {
        Span<byte> head = stackalloc byte[sizeof(long)];
        from.Read(at++, head[..1]);
        int type = head[0], width = WidthOf(type);
        from.Read(at, head[..width]);
        at += width;
        if (type == SQLITE_NULL) return DBNull.Value;
        if (type == SQLITE_INTEGER) return BinaryPrimitives.ReadInt64LittleEndian(head);
        if (type == SQLITE_FLOAT) return BinaryPrimitives.ReadDoubleLittleEndian(head);
        byte[] bytes = from.Read(at, BinaryPrimitives.ReadInt32LittleEndian(head));
        at += bytes.Length;
        if (type == SQLITE_BLOB) return bytes;
        string text = Encoding.UTF8.GetString(bytes);
        return Utf8.IsValid(bytes) ? text : new RawText(text, bytes);
    }
}
