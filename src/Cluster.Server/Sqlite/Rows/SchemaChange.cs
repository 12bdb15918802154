using System.Text;
using Cluster.Shards.Sources;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Rows;

/// <summary>What the authorizer has heard first of a statement's change of the database's schema.</summary>
/// <param name="Table">The table or view, or the one to which the index or trigger belongs.</param>
internal readonly record struct SchemaTarget(int Action, string Table)
{
    /// <summary>The arguments are the authorizer's. Null for any other action.</summary>
    public static SchemaTarget? Of(int action, string? first, string? second, string? database) => action switch
    {
        SQLITE_ALTER_TABLE when first == "main" => new(action, second!),
        _ when database != "main" => null,
        SQLITE_CREATE_TABLE or SQLITE_DROP_TABLE or SQLITE_CREATE_VIEW or SQLITE_DROP_VIEW or SQLITE_CREATE_VTABLE or SQLITE_DROP_VTABLE =>
            new(action, first!),
        SQLITE_CREATE_INDEX or SQLITE_DROP_INDEX or SQLITE_CREATE_TRIGGER or SQLITE_DROP_TRIGGER => new(action, second!),
        _ => null,
    };
}

/// <summary>Lists what one CREATE, ALTER or DROP has done. It is made before the statement runs.</summary>
internal sealed class SchemaChange(sqlite3 db, string keyword)
{
    private readonly long _version = RowQueries.SchemaVersion(db);

    /// <summary>The authorizer does not learn the new name of a table.</summary>
    private readonly HashSet<string>? _tables = keyword == "ALTER" ? [.. Tables(db).Select(static table => table.Table)] : null;

    /// <summary>Call after the statement has succeeded.</summary>
    public void AddTo(ChangeList list, SchemaTarget? target, string sql)
    {
        if (RowQueries.SchemaVersion(db) == _version) return;
        if (target is not var (action, name))
        {
            list.UnlistAll(FlushCause.Schema);
            return;
        }

        foreach (var renamed in _tables is null ? [] : Tables(db).Where(table => !_tables.Contains(table.Table)))
        {
            list.Unlist(name, FlushCause.Schema);
            list.Unlist(renamed.Table, FlushCause.Schema);
        }

        // The copy that this causes refuses the table by its name.
        if (action == SQLITE_CREATE_VTABLE || (action == SQLITE_CREATE_TABLE && !RowTable.Load(db, name).HasKey))
            list.Unlist(name, FlushCause.Schema);
        var table = new ListedTable(name, []);
        if (action == SQLITE_DROP_TABLE) list.Add(table, ChangeCode.Drop);
        list.Add(table, ChangeCode.Schema, Encoding.UTF8.GetBytes(sql.TrimEnd().TrimEnd(';')));
    }

    private static List<SchemaEntry> Tables(sqlite3 db) => RowQueries.Schema(db).FindAll(static entry => entry.IsTable);
}
