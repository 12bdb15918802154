using System.Text;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Rows;

internal sealed record TableEffect(string Name, long Inserted, long Updated, long Deleted);

/// <summary>Counts the rows that a connection changes in each table, also through cascades, triggers and REPLACE.</summary>
internal sealed class RowCounts
{
    private readonly SortedDictionary<string, Counts> _tables = new(StringComparer.Ordinal);
    private (byte[] Name, Counts? Counts) _last = ([], null);

    /// <summary>By name.</summary>
    public IEnumerable<TableEffect> Tables =>
        _tables.Select(table => new TableEffect(table.Key, table.Value.Inserted, table.Value.Updated, table.Value.Deleted));

    /// <summary>The hook: SQLite is about to change a row.</summary>
    public void Add(int operation, ReadOnlySpan<byte> table)
    {
        if (_last.Counts is not { } counts || !table.SequenceEqual(_last.Name))
        {
            string name = Encoding.UTF8.GetString(table);
            counts = _tables.GetValueOrDefault(name) ?? (_tables[name] = new());
            _last = (table.ToArray(), counts);
        }

        if (operation == SQLITE_INSERT) counts.Inserted++;
        else if (operation == SQLITE_UPDATE) counts.Updated++;
        else counts.Deleted++;
    }

    private sealed class Counts
    {
        public long Inserted { get; set; }

        public long Updated { get; set; }

        public long Deleted { get; set; }
    }
}
