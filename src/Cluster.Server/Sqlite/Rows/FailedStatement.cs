using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Shards.Sources;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Rows;

/// <summary>
/// Finds out whether a statement that has failed inside a transaction has kept its changes. SQLite keeps all or none, and does not say
/// which: it keeps them after FAIL, and after some other errors if the statement has no journal. So this looks for one of the rows.
/// </summary>
internal static class FailedStatement
{
    /// <summary>Each costs a pass over the statement's changes.</summary>
    private const int RowsTriedMax = 32;

    /// <summary>Null if no row tells. False also if its changes add up to nothing.</summary>
    /// <param name="start">Where the statement's items begin.</param>
    public static bool? HasKeptChanges(sqlite3 db, ReadOnlySpan<byte> items, ListMark start)
    {
        int tried = 0;
        bool isUndecided = false;
        for (var rows = new Images(items, start); rows.MoveNext();)
        {
            if (++tried > RowsTriedMax) return null;
            int growth = 0;
            for (var others = new Images(items, start); others.MoveNext();)
                if (others.Image.SequenceEqual(rows.Image) && others.Table.SequenceEqual(rows.Table)) growth += others.IsNew ? 1 : -1;
            if (growth == 0) continue;
            if (Exists(db, RowTable.Load(db, Encoding.UTF8.GetString(rows.Table)), rows.Image.ToArray()) is { } exists)
                return exists == growth > 0;
            isUndecided = true;
        }

        return isUndecided ? null : false;
    }

    /// <summary>Null if the key has a NULL, because several rows may then be equal.</summary>
    private static bool? Exists(sqlite3 db, RowTable table, byte[] image)
    {
        List<(RowColumn Column, int At)> key = [];
        int at = 0;
        foreach (var column in table.Columns)
        {
            if (column.KeyPosition > 0) key.Add((column, at));
            if (RowValue.Read(image, ref at).Type == SQLITE_NULL && column.KeyPosition > 0) return null;
        }

        string condition = string.Join(" AND ", key.Select(static part => $"{RowQueries.Quote(part.Column.Name)} = ?"));
        var found = new ByteBuffer();
        foreach (var row in RowQueries.Run(db, $"{table.Select} WHERE {condition}", BindKey))
        {
            found.Clear();
            RowImages.AppendSelected(found, row, table);
            if (found.Span.SequenceEqual(image)) return true;
        }

        return false;

        int BindKey(sqlite3_stmt statement) => key.Select((part, i) => Bind(statement, i + 1, image, part.At)).Max();
    }

    private static int Bind(sqlite3_stmt statement, int parameter, byte[] image, int at)
    {
        var value = RowValue.Read(image, ref at);
        return value.Type switch
        {
            SQLITE_INTEGER => sqlite3_bind_int64(statement, parameter, value.Integer),
            SQLITE_FLOAT => sqlite3_bind_double(statement, parameter, value.Real),
            SQLITE_TEXT when value.Bytes.IsEmpty => sqlite3_bind_text(statement, parameter, ""),
            SQLITE_TEXT => sqlite3_bind_text(statement, parameter, value.Bytes),
            _ => sqlite3_bind_blob(statement, parameter, value.Bytes),
        };
    }

    /// <summary>The old and new images of the changes after a mark.</summary>
    private ref struct Images
    {
        private readonly ReadOnlySpan<byte> _items;
        private ReadOnlySpan<byte> _next;
        private int _at;

        public Images(ReadOnlySpan<byte> items, ListMark start)
        {
            _items = items;
            _at = start.TableAt;
            Table = ChangeItem.Read(items, ref _at).First;
            _at = start.Length;
        }

        public ReadOnlySpan<byte> Table { get; private set; }

        public ReadOnlySpan<byte> Image { get; private set; }

        public bool IsNew { get; private set; }

        public bool MoveNext()
        {
            Image = default;
            while (_next.IsEmpty && Image.IsEmpty)
            {
                if (_at == _items.Length) return false;
                var item = ChangeItem.Read(_items, ref _at);
                if (item.Code == ChangeCode.Table) Table = item.First;
                if (item.Code != ChangeCode.Change) continue;
                Image = item.First;
                _next = item.Second;
            }

            IsNew = Image.IsEmpty;
            if (!IsNew) return true;
            Image = _next;
            _next = default;
            return true;
        }
    }
}
