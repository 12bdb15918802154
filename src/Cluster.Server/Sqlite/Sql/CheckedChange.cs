using System.Globalization;
using Cluster.Server.Sqlite.Rows;
using Cluster.Sqlite.Capture;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <param name="Action">create, alter or drop.</param>
/// <param name="Type">table, index, view or trigger.</param>
/// <param name="Rows">Of a table that is created, altered or dropped.</param>
internal sealed record SchemaEffect(string Action, string Type, string Name, long? Rows = null);

/// <summary>What one statement does to a database.</summary>
internal sealed record SqlEffect(TableEffect[] Tables, SchemaEffect[] Schema)
{
    public static readonly SqlEffect None = new([], []);

    /// <summary>It changes no other table or object, and no more rows in any way.</summary>
    public bool IsWithin(SqlEffect limit)
    {
        var tables = limit.Tables.ToLookup(table => table.Name);
        var objects = limit.Schema.ToLookup(change => change with { Rows = null });
        return Tables.All(own => tables[own.Name].Any(
                most => own.Inserted <= most.Inserted && own.Updated <= most.Updated && own.Deleted <= most.Deleted))
            && Schema.All(own => objects[own with { Rows = null }].Any(most => (own.Rows ?? 0) <= (most.Rows ?? 0)));
    }
}

/// <param name="Result">Null unless the statement is committed.</param>
internal sealed record ChangeResult(SqlEffect Effect, StatementResult? Result = null);

/// <summary>
/// The request with which the console writes (docs/formats/sql-session.md). It runs one statement in a transaction of its own, and
/// counts what that does. Invariant: it commits only if the caller has named a limit, and the effect is within it.
/// </summary>
/// <param name="prepare">Only compiles a statement.</param>
internal sealed class CheckedChange(
    SqlStream stream, Func<HranaStatement, SqlStatement> prepare, Func<HranaStatement, ValueTask<StatementResult>> execute)
{
    /// <param name="limit">Null for a dry run, which returns no rows.</param>
    /// <exception cref="StatementException">Nothing is committed.</exception>
    /// <remarks>The caller must end the stream, which rolls back what is not committed.</remarks>
    public async ValueTask<ChangeResult> RunAsync(HranaStatement request, SqlEffect? limit)
    {
        if (!RowHook.IsSupported) throw new StatementException(SQLITE_ERROR, "the node's SQLite library cannot count changes");
        if (stream.IsInTransaction) throw new StatementException(SQLITE_ERROR, "a change needs a stream without a transaction");
        string keyword;
        using (var statement = prepare(request))
        {
            keyword = statement.Keyword;
            if (!statement.IsUndoable && keyword != "VACUUM")
                throw new StatementException(SQLITE_ERROR, $"{keyword} has no effect here: each change is a transaction of its own");
        }

        // It changes no row, and cannot run in a transaction.
        if (keyword == "VACUUM") return new(SqlEffect.None, limit is null ? null : await execute(request).ConfigureAwait(false));

        await execute(new("BEGIN IMMEDIATE")).ConfigureAwait(false);
        var before = keyword is "CREATE" or "ALTER" or "DROP" ? ReadSchema() : null;
        (string Name, long Rows)? target = keyword is "ALTER" or "DROP" ? MeasureTarget(request) : null;
        var counts = stream.Connection.CountRows();
        var result = await execute(limit is null ? request with { WantRows = false } : request).ConfigureAwait(false);
        stream.Connection.RunOwn(RefuseDeferredViolations);
        SchemaEffect[] schema = before is null ? [] : [.. Compare(before, ReadSchema(), target)];

        // A table's own rows are counted in its change of the schema.
        var tables = counts.Tables.ExceptBy(schema.Where(change => change.Rows is not null).Select(one => one.Name), table => table.Name);
        var effect = new SqlEffect([.. tables], schema);
        if (limit is null || !effect.IsWithin(limit)) return new(effect);
        await execute(new("COMMIT")).ConfigureAwait(false);
        return new(effect, result);
    }

    /// <summary>Otherwise only the commit would report them, and a dry run has none.</summary>
    private static void RefuseDeferredViolations(sqlite3 db)
    {
        if (sqlite3_db_status(db, SQLITE_DBSTATUS_DEFERRED_FKS, out int violations, out _, 0) == SQLITE_OK && violations > 0)
            throw new StatementException(SQLITE_CONSTRAINT_FOREIGNKEY, "FOREIGN KEY constraint failed");
    }

    /// <summary>The table that the statement alters or drops, or null.</summary>
    private (string Name, long Rows)? MeasureTarget(HranaStatement request)
    {
        prepare(request).Dispose();
        return stream.Connection.SchemaTarget is { Action: SQLITE_ALTER_TABLE or SQLITE_DROP_TABLE or SQLITE_DROP_VTABLE, Table: var name }
            ? (name, CountRows(name))
            : null;
    }

    private IEnumerable<SchemaEffect> Compare(
        Dictionary<long, Definition> before, Dictionary<long, Definition> after, (string Name, long Rows)? target)
    {
        foreach (var (rowid, old) in before)
        {
            long? rows = old.Type == "table" && old.Name == target?.Name ? target.Value.Rows : null;
            if (!after.TryGetValue(rowid, out var present)) yield return new("drop", old.Type, old.Name, rows);
            else if (present != old) yield return new("alter", old.Type, old.Name, rows);
        }

        foreach (var (_, added) in after.Where(entry => !before.ContainsKey(entry.Key)))
            yield return new("create", added.Type, added.Name, added is { Type: "table", HasPages: true } ? CountRows(added.Name) : null);
    }

    private long CountRows(string table) =>
        long.Parse(stream.Connection.Ask($"SELECT count(*) FROM main.{RowQueries.Quote(table)}")!, CultureInfo.InvariantCulture);

    /// <summary>By rowid, which an object keeps when it is altered or renamed.</summary>
    private Dictionary<long, Definition> ReadSchema()
    {
        const string Sql = "SELECT rowid, type, name, sql, rootpage FROM main.sqlite_master WHERE name NOT GLOB 'sqlite_*'";
        Dictionary<long, Definition> definitions = [];
        try
        {
            stream.Connection.RunOwn(db => definitions = RowQueries.Run(db, Sql).ToDictionary(
                row => sqlite3_column_int64(row, 0),
                row => new Definition(row.Text(1), row.Text(2), row.Text(3), sqlite3_column_int64(row, 4) != 0)));
            return definitions;
        }
        catch (SqliteException e)
        {
            throw new StatementException(e.Code, e.Reason);
        }
    }

    private sealed record Definition(string Type, string Name, string Sql, bool HasPages);
}
