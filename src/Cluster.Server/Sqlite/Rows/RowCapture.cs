using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Server.Sqlite.Sql;
using Cluster.Shards.Sources;
using Cluster.Sqlite.Capture;
using Microsoft.Extensions.Logging;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Rows;

/// <summary>
/// Lists the changes of a writer's transactions for the slots of its database (docs/design/feed.md#sql). Only the stream with the turn
/// uses it. Invariants:
///   I1 a transaction is listed from its first write, or not at all;
///   I2 after each statement the list has exactly the changes that a commit would keep, or says that it lacks some.
/// </summary>
internal sealed class RowCapture(SourceDemand demand, FileStates states, ILogger log)
{
    private readonly ChangeList _list = new();
    private readonly ByteBuffer _old = new(), _new = new();

    /// <summary>Those that were set during the turn, with their names in lower case.</summary>
    private readonly List<(string Name, ListMark Mark)> _savepoints = [];

    /// <summary>Null for a table that is not listed.</summary>
    private readonly Dictionary<string, RowTable?> _tables = [];
    private (byte[] Utf8, string Name) _lastName = ([], "");
    private volatile SlotSource? _wanted;
    private SqlConnection? _connection;
    private ListMark _start;

    /// <summary>Any rollback in this turn may then bring back other columns.</summary>
    private bool _hasChangedSchema;

    /// <summary>The hook may fail for each row of a transaction, so only the first failure is logged.</summary>
    private bool _hasLoggedFailure;

    public CommitLists Commits { get; } = new(states.Current.GetValueOrDefault());

    /// <summary>What the present or the last turn lists. Any thread.</summary>
    public SlotSource? Wanted => _wanted;

    /// <summary>I1.</summary>
    public void BeginTurn(SqlConnection connection)
    {
        var wanted = demand.ForWrite() is { } some && RowHook.IsSupported ? some : null;
        if (wanted != _wanted || _hasChangedSchema) _tables.Clear();
        _hasChangedSchema = false;
        _wanted = wanted;
        _connection = connection;
        connection.ReportRowsTo(wanted is null ? null : this);
        if (wanted is not null) Restart();
    }

    /// <summary>Forgets the transaction, which has ended.</summary>
    public void Restart()
    {
        _hasLoggedFailure = false;
        _savepoints.Clear();
        _old.Reset();
        _new.Reset();
        _list.Clear();
        _list.BeginTransaction();
        _start = _list.Mark;
    }

    /// <summary>Runs a statement of the turn.</summary>
    /// <param name="statement">Null for one of the node's own.</param>
    /// <param name="run">False if the file is locked, and nothing has happened.</param>
    public bool Run(SqlStatement? statement, Func<bool> run)
    {
        if (_wanted is null) return run();
        var (mark, before) = (_list.Mark, states.Current.GetValueOrDefault());
        SchemaChange? schema = null;
        if (statement is { Keyword: "CREATE" or "ALTER" or "DROP", IsTemporary: false })
        {
            _hasChangedSchema = true;
            Read(db => schema = new(db, statement.Keyword));
        }

        bool hasSucceeded = false;
        Commits.BeginStatement(before);
        try
        {
            return hasSucceeded = run();
        }
        finally
        {
            uint after = states.Current ?? before;
            byte[]? list = null;
            try
            {
                if (hasSucceeded) Follow(statement, schema);
                else if (!_connection!.IsAutocommit && !_list.HasGivenUp && _list.Mark.Length > mark.Length) FollowFailure(mark);
                if (after != before) list = _list.Finish();
                if (after != before || _connection!.IsAutocommit) Restart();
                if (_hasChangedSchema) _tables.Clear();
            }
            finally
            {
                Commits.EndStatement(after, list);
            }
        }
    }

    /// <summary>An import replaces pages, which the hook does not see.</summary>
    public bool RunImport(Func<bool> run) => Run(statement: null, () =>
    {
        _hasChangedSchema = true;
        if (_wanted is not null) _list.UnlistAll(FlushCause.Import);
        return run();
    });

    /// <summary>The hook: SQLite is about to change a row.</summary>
    public void Add(nint db, int operation, ReadOnlySpan<byte> tableName)
    {
        try
        {
            if (!tableName.SequenceEqual(_lastName.Utf8)) _lastName = (tableName.ToArray(), Encoding.UTF8.GetString(tableName));
            string name = _lastName.Name;
            if (!_tables.TryGetValue(name, out var table)) table = _tables[name] = Load(name);
            if (table is not null && _list.HasGivenUp)
            {
                _list.Add(table, ChangeCode.Change);
                return;
            }

            if (table is null || !TryTakeImages(db, operation, table))
            {
                _list.Unlist(name, FlushCause.Unlisted);
                return;
            }

            // SQLite writes no page for such an update, so it may have no commit.
            if (!_old.Span.SequenceEqual(_new.Span)) _list.Add(table, ChangeCode.Change, _old.Span, _new.Span);
        }
        catch (Exception failure)
        {
            // An exception that passed through SQLite would end the process.
            GiveUp(failure);
        }
    }

    /// <summary>The consumers get a copy in place of the transaction's changes.</summary>
    private void GiveUp(Exception cause)
    {
        _list.UnlistAll(FlushCause.Unlisted);
        if (_hasLoggedFailure) return;
        _hasLoggedFailure = true;
        log.LogWarning(cause, "the changes of a transaction cannot be listed, so the feeds of this database take a new copy");
    }

    private bool TryTakeImages(nint db, int operation, RowTable table)
    {
        _old.Clear();
        _new.Clear();
        return (operation == SQLITE_INSERT || RowImages.TryAppendChanging(_old, db, table, isNew: false))
            && (operation == SQLITE_DELETE || RowImages.TryAppendChanging(_new, db, table, isNew: true));
    }

    private RowTable? Load(string name)
    {
        RowTable? table = null;
        if (_wanted!.Follows(name)) _connection!.RunOwn(db => table = RowTable.Load(db, name));
        return table is { HasKey: true } ? table : null;
    }

    private void Follow(SqlStatement? statement, SchemaChange? schema)
    {
        if (schema is not null)
            Read(db => schema.AddTo(_list, _connection!.SchemaTarget, sqlite3_sql(statement!.Handle).utf8_to_string()));
        if (statement is not { Keyword: "SAVEPOINT" or "RELEASE" or "ROLLBACK" } || _connection!.Savepoint is not { } given) return;
        string name = SlotSource.FoldAscii(given);
        if (statement.Keyword == "SAVEPOINT")
        {
            _savepoints.Add((name, _list.Mark));
            return;
        }

        // One that is not found was set before the turn, and so before all that are.
        int index = _savepoints.FindLastIndex(savepoint => savepoint.Name == name);
        if (statement.Keyword == "ROLLBACK") _list.RollBack(index < 0 ? _start : _savepoints[index].Mark);
        int kept = statement.Keyword == "ROLLBACK" ? index + 1 : Math.Max(index, 0);
        _savepoints.RemoveRange(kept, _savepoints.Count - kept);
    }

    private void FollowFailure(ListMark mark) => Read(db =>
    {
        bool? hasKept = FailedStatement.HasKeptChanges(db, _list.Items, mark);
        if (hasKept is null) _list.GiveUp(FlushCause.Unlisted);
        else if (!hasKept.Value) _list.RollBack(mark);
    });

    /// <summary>I2. A failure of the feed's own query must not change the statement's outcome.</summary>
    private void Read(Action<SQLitePCL.sqlite3> read)
    {
        try
        {
            _connection!.RunOwn(read);
        }
        catch (SqliteException failure)
        {
            GiveUp(failure);
        }
    }
}
