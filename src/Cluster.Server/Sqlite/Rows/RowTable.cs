using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Shards.Sources;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Rows;

/// <param name="Index">Among all columns of the table.</param>
/// <param name="KeyPosition">In the primary key, from 1. 0 for any other column.</param>
/// <param name="IsReal">It has REAL affinity, under which SQLite may store a whole number as an integer.</param>
internal sealed record RowColumn(string Name, int Index, int KeyPosition, bool IsReal, bool HasDefault);

/// <summary>The columns that a feed has of a table: all but the virtual generated ones, which SQLite does not store.</summary>
internal sealed class RowTable : ListedTable
{
    private const int VirtualColumn = 2;

    private RowTable(string name, RowColumn[] columns)
        : base(name, Describe(columns)) => Columns = columns;

    public RowColumn[] Columns { get; }

    public bool HasKey => Array.Exists(Columns, static column => column.KeyPosition > 0);

    /// <summary>Reads all rows without an index, whose expressions or collations the connection may lack.</summary>
    public string SelectAll => $"{Select} NOT INDEXED";

    public string Select =>
        $"SELECT {string.Join(", ", Columns.Select(static column => RowQueries.Quote(column.Name)))} FROM main.{RowQueries.Quote(Name)}";

    public static RowTable Load(sqlite3 db, string name) => new(name,
    [
        .. RowQueries.Run(db, $"PRAGMA main.table_xinfo({RowQueries.Quote(name)})")
            .Where(static row => sqlite3_column_int(row, 6) != VirtualColumn)
            .Select(static row => new RowColumn(
                row.Text(1), sqlite3_column_int(row, 0), sqlite3_column_int(row, 5), IsReal(row.Text(2)), HasDefault: row.Text(4) != "")),
    ]);

    /// <summary>Why no feed can have the table, as the end of a sentence. Null if one can.</summary>
    public static string? Obstacle(sqlite3 db, SchemaEntry table) =>
        !table.HasPages ? "is virtual" : Load(db, table.Table).HasKey ? null : "has no primary key";

    /// <summary>The names and key positions of a list's description.</summary>
    public static List<(string Name, int KeyPosition)> Parse(ReadOnlySpan<byte> description)
    {
        List<(string, int)> columns = [];
        for (int at = 0; at < description.Length;)
            columns.Add((Encoding.UTF8.GetString(ChangeItem.ReadField(description, ref at)), (int)Varint.Read(description, ref at)));
        return columns;
    }

    private static byte[] Describe(RowColumn[] columns)
    {
        var bytes = new ByteBuffer();
        foreach (var column in columns)
        {
            ChangeItem.WriteField(bytes, Encoding.UTF8.GetBytes(column.Name));
            bytes.AppendVarint(column.KeyPosition);
        }

        return bytes.Span.ToArray();
    }

    /// <summary>SQLite's rules for the affinity of a declared type.</summary>
    private static bool IsReal(string type)
    {
        return !Has("INT", "CHAR", "CLOB", "TEXT", "BLOB") && Has("REAL", "FLOA", "DOUB");

        bool Has(params string[] words) => Array.Exists(words, word => type.Contains(word, StringComparison.OrdinalIgnoreCase));
    }
}
