using Cluster.Server.Sqlite.Sql;
using Cluster.Sqlite.Capture;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>
/// Writes tables and rows of the past to the running database, for a restore or an undo (docs/design/row-recovery.md). Each group of
/// statements is first rehearsed on a copy of that database, so a dry run finds the same conflicts and takes no lock.
/// Invariants:
///   I1 a row is written only if it is still as in the copy, and the schema is too;
///   I2 each group leaves all foreign keys and unique indexes intact, so the run may end after any of them.
/// </summary>
/// <param name="target">Null for a dry run.</param>
internal sealed class RowWriter(LocalDatabase past, LocalDatabase copy, RunningDatabase? target, CancellationToken cancellation)
{
    private const int BatchGroupsMax = 200;
    private const long BatchBytesMax = 1 << 20;

    private readonly List<Group> _batch = [];
    private long _batchBytes;

    /// <summary>Gets each pending change once, with the reason why it was not written, or null.</summary>
    public required Action<RowChange, Refusal?> Finished { get; init; }

    /// <summary>Raises a counter of AUTOINCREMENT, unless it is higher.</summary>
    public static Query[] RaiseSequence(string table, long last) =>
    [
        new("INSERT INTO sqlite_sequence SELECT ?1, 0 WHERE NOT EXISTS (SELECT 1 FROM sqlite_sequence WHERE name = ?1)", table),
        new("UPDATE sqlite_sequence SET seq = ?2 WHERE name = ?1 AND seq < ?2", table, last),
    ];

    /// <summary>
    /// In one transaction, creates a missing table with its indexes and triggers, and raises its counter of AUTOINCREMENT, so that no id is
    /// given out twice. Returns why that is not possible, or null.
    /// </summary>
    /// <param name="sequence">The highest id that the table is known to have given out, or 0.</param>
    public async Task<string?> PrepareAsync(Table table, long sequence)
    {
        List<Query> queries = [];
        var current = copy.Find(table.Name);
        if (current is null)
        {
            var entries = past.ReadSchema().Where(entry => Table.IsSameName(entry.Table, table.Name));
            queries.AddRange(entries.OrderBy(entry => entry.Type != "table").Select(entry => new Query(entry.Sql)));
        }

        bool counts = current is null ? past.HasAutoIncrement(table) : copy.HasAutoIncrement(current);
        if (counts && sequence > copy.ReadSequences().GetValueOrDefault(Table.Fold(table.Name)))
            queries.AddRange(RaiseSequence((current ?? table).Name, sequence));
        return queries.Count == 0 ? null : await WriteAloneAsync(queries).ConfigureAwait(false);
    }

    /// <summary>Writes the pending changes. Their tables must exist.</summary>
    /// <param name="tables">Also those with other changes, on which the pending ones may depend.</param>
    public async Task WriteAsync(IReadOnlyList<TableChanges> tables)
    {
        var constraints = new RowConstraints(tables, past, copy);
        var pending = tables.SelectMany(table => table.Rows).Where(change => change.State == ChangeState.Pending).ToList();
        foreach (var change in pending)
        {
            cancellation.ThrowIfCancellationRequested();
            constraints.FindPredecessors(change);
        }

        long schemaVersion = copy.SchemaVersion;
        foreach (var changes in ChangeOrder.GroupsOf(pending))
        {
            cancellation.ThrowIfCancellationRequested();
            var edits = changes.ConvertAll(constraints.EditOf);
            var group = new Group(changes, constraints.StatementsOf(edits), [.. edits.SelectMany(constraints.LostParentsOf)]);
            if ((group.Obstacle ?? Rehearse(group.Statements)) is { } refusal)
            {
                Finish(group, refusal);
                continue;
            }

            _batch.Add(group);
            _batchBytes += group.Statements.Sum(statement => statement.Query.Sql.Length + SqlValues.SizeOf(statement.Query.Arguments));
            if (_batch.Count == BatchGroupsMax || _batchBytes >= BatchBytesMax) await FlushAsync(schemaVersion).ConfigureAwait(false);
        }

        await FlushAsync(schemaVersion).ConfigureAwait(false);
    }

    private async Task<string?> WriteAloneAsync(List<Query> queries)
    {
        long schemaVersion = copy.SchemaVersion;
        var statements = queries.ConvertAll(query => new GroupStatement(query));
        if (Rehearse(statements) is { } refusal) return refusal.Reason;
        copy.ForgetTables();
        if (target is null) return null;
        if (schemaVersion == 0) await target.CreateIfMissingAsync(cancellation).ConfigureAwait(false);

        // The copy has the change now, so without it no later write would fit the running database.
        var outcome = await target.RewriteAsync([statements], schemaVersion, cancellation).ConfigureAwait(false);
        return outcome.Refusal is { } late ? throw new IOException($"the cluster refuses to create a table: {late.Reason}") : null;
    }

    /// <summary>Does to the copy what the writer does with a group. Returns why it was rolled back, or null.</summary>
    private Refusal? Rehearse(List<GroupStatement> statements)
    {
        Refusal? refusal;
        copy.Run("BEGIN");
        try
        {
            refusal = statements.Find(statement => copy.First(statement.Query) is not null)?.IfRow;
        }
        catch (SqliteException e) when (RowRewrite.IsRefusal(e.Code))
        {
            refusal = new(e.Reason.ReplaceLineEndings(" "));
        }

        copy.Run(refusal is null ? "COMMIT" : "ROLLBACK");
        return refusal;
    }

    private async Task FlushAsync(long schemaVersion)
    {
        while (_batch.Count > 0)
        {
            var groups = _batch.ConvertAll(group => group.Statements);
            var (done, refusal) = target is null
                ? new(_batch.Count, Refusal: null)
                : await target.RewriteAsync(groups, schemaVersion, cancellation).ConfigureAwait(false);
            foreach (var group in _batch.Take(done)) Finish(group, refusal: null);
            if (refusal is not null) Finish(_batch[done], refusal);

            // In order, so that the children of a child are found too.
            foreach (var group in _batch.Where(group => group.IsPending && group.Obstacle is not null)) Finish(group, group.Obstacle);
            _batch.RemoveAll(group => !group.IsPending);
        }

        _batchBytes = 0;
    }

    private void Finish(Group group, Refusal? refusal)
    {
        if (refusal is not null && group.Changes.Count > 1)
            refusal = new($"it is one of {group.Changes.Count} rows that must change together, and one cannot ({refusal.Reason})");
        foreach (var change in group.Changes)
        {
            change.State = refusal is null ? ChangeState.Done : ChangeState.Blocked;
            Finished(change, refusal);
        }
    }

    /// <summary>Changes that are written together or not at all.</summary>
    private sealed record Group(List<RowChange> Changes, List<GroupStatement> Statements, List<RowChange> LostParents)
    {
        public bool IsPending => Changes[0].State == ChangeState.Pending;

        public Refusal? Obstacle => LostParents.Find(parent => parent.State == ChangeState.Blocked) is { } lost
            ? new($"its parent, {lost}, does not return, so it could get a wrong one")
            : null;
    }
}
