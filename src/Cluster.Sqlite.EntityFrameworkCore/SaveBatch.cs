using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Update;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Rows of a save that go out in one request. It reports the error that one command for each row would have met first.</summary>
internal sealed class SaveBatch(ModificationCommandBatchFactoryDependencies dependencies, int rowsMax)
    : AffectedCountModificationCommandBatch(dependencies, rowsMax)
{
    /// <summary>A request takes ten times its size of a node's memory.</summary>
    private const int BytesMax = 1 << 20;
    private const int BytesPerValue = 80;

    /// <summary>For each row, the length of the SQL and the size of the values up to its end.</summary>
    private readonly List<(int Sql, long Values)> _ends = [];

    public override void Execute(IRelationalConnection connection)
    {
        try
        {
            base.Execute(connection);
        }
        catch (DbUpdateException error) when (ModificationCommands.Count > 1)
        {
            if (Blame(error) is { } exact) throw exact;
            throw;
        }
    }

    public override async Task ExecuteAsync(IRelationalConnection connection, CancellationToken cancellationToken = default)
    {
        try
        {
            await base.ExecuteAsync(connection, cancellationToken).ConfigureAwait(false);
        }
        catch (DbUpdateException error) when (ModificationCommands.Count > 1)
        {
            if (Blame(error) is { } exact) throw exact;
            throw;
        }
    }

    protected override void AddCommand(IReadOnlyModificationCommand modificationCommand)
    {
        base.AddCommand(modificationCommand);
        long bytes = modificationCommand.ColumnModifications.Sum(column =>
            (column.UseCurrentValueParameter ? SizeOf(column, column.Value) : 0)
            + (column.UseOriginalValueParameter ? SizeOf(column, column.OriginalValue) : 0));
        _ends.Add((SqlBuilder.Length, _ends.LastOrDefault().Values + bytes));
    }

    protected override void RollbackLastCommand(IReadOnlyModificationCommand modificationCommand)
    {
        base.RollbackLastCommand(modificationCommand);
        _ends.RemoveAt(_ends.Count - 1);
    }

    protected override bool IsValid() => _ends[^1].Sql + _ends[^1].Values <= BytesMax;

    /// <summary>
    /// Each row has a result of its own. After a conflict that an interceptor suppresses, EF Core would count the next row as read too,
    /// and give all later rows the generated values of others.
    /// </summary>
    protected override int ConsumeResultSet(int startCommandIndex, RelationalDataReader reader)
    {
        base.ConsumeResultSet(startCommandIndex, reader);
        return startCommandIndex;
    }

    /// <inheritdoc cref="ConsumeResultSet"/>
    protected override async Task<int> ConsumeResultSetAsync(
        int startCommandIndex, RelationalDataReader reader, CancellationToken cancellationToken)
    {
        await base.ConsumeResultSetAsync(startCommandIndex, reader, cancellationToken).ConfigureAwait(false);
        return startCommandIndex;
    }

    private static long SizeOf(IColumnModification column, object? value)
    {
        // What a converter makes of an object or a collection may have any size.
        if (value is not (null or ValueType) && column.TypeMapping?.Converter is { } converter && value is not (string or byte[]))
            value = converter.ConvertToProvider(value);
        return BytesPerValue + value switch { string text => text.Length, byte[] bytes => bytes.LongLength, _ => 0 };
    }

    /// <summary>Null unless a statement has failed.</summary>
    private DbUpdateException? Blame(DbUpdateException error)
    {
        if (error.InnerException is not ClusterSqliteException { Earlier: { } results }) return null;
        var (sql, start, done) = (SqlBuilder.ToString(), 0, 0);
        foreach (var (row, command) in ModificationCommands.Index())
        {
            done += SqlText.Split(sql[start.._ends[row].Sql]).Length;
            start = _ends[row].Sql;
            if (done > results.Count) return new(error.Message, error.InnerException, command.Entries);
            if (IsConflict(ResultSetMappings[row], results[done - 1]) && Conflict(command) is { } conflict) return conflict;
        }

        return null;
    }

    private static bool IsConflict(ResultSetMapping mapping, StatementResult result) => mapping.HasFlag(ResultSetMapping.HasResultRow)
        && (result.Rows.FirstOrDefault() is not { } row
            || (mapping.HasFlag(ResultSetMapping.ResultSetWithRowsAffectedOnly) && row[0] is not 1L));

    /// <summary>Null if an interceptor suppresses it.</summary>
    private DbUpdateConcurrencyException? Conflict(IReadOnlyModificationCommand command)
    {
        var conflict = new DbUpdateConcurrencyException(RelationalStrings.UpdateConcurrencyException(1, 0), command.Entries);
        var verdict = Dependencies.UpdateLogger.OptimisticConcurrencyException(
            Dependencies.CurrentContext.Context, command.Entries, conflict, createEventData: null);
        return verdict.IsSuppressed ? null : conflict;
    }

    internal sealed class Factory(ModificationCommandBatchFactoryDependencies dependencies, IDbContextOptions options, IInterceptors hooks)
        : IModificationCommandBatchFactory
    {
        public ModificationCommandBatch Create()
        {
            // Rows after a conflict have run too, so a failed save must be undone as a whole.
            bool isUndone = SaveExecutor.UndoesFailure(dependencies.CurrentContext.Context);

            // An interceptor that was written for a file expects one row in each command.
            return isUndone && hooks.Aggregate<IDbCommandInterceptor>() is null
                ? new SaveBatch(dependencies, RelationalOptionsExtension.Extract(options).MaxBatchSize ?? int.MaxValue)
                : new SingularModificationCommandBatch(dependencies);
        }
    }
}
