using System.Data;
using Microsoft.EntityFrameworkCore.Migrations.Internal;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>
/// Runs a migration as one transaction. EF Core's executor commits in the middle of a table rebuild. A crash there leaves half a migration,
/// and rows that other instances write between the copy and the swap are lost.
///
/// Invariants:
/// I1. A migration commits together with its row in the history.
/// I2. It starts under the write lock, with the history that the migrator expects. It returns in that state too, for the next one and for
///     the seeder.
/// I3. Foreign keys are on and off for the same statements as on a file. A writer of 0.3.0 cannot switch them inside a transaction.
///     There the whole migration runs without them, and must not add a broken reference.
/// </summary>
internal sealed class AtomicMigrationExecutor(IExecutionStrategy strategy, ICurrentDbContext current) : MigrationCommandExecutor(strategy)
{
    private const int StatementSeconds = 3600;

    private ContextConnection Connection => ContextConnection.Of(current.Context);

    public override int ExecuteNonQuery(
        IReadOnlyList<MigrationCommand> migrationCommands, IRelationalConnection connection, MigrationExecutionState executionState,
        bool commitTransaction, IsolationLevel? isolationLevel = null) => executionState.Transaction is null
        ? base.ExecuteNonQuery(migrationCommands, connection, executionState, commitTransaction, isolationLevel)
        : MigrateAsync(migrationCommands, executionState, Connection.StartCall(isAsync: false)).GetAwaiter().GetResult();

    public override Task<int> ExecuteNonQueryAsync(
        IReadOnlyList<MigrationCommand> migrationCommands, IRelationalConnection connection, MigrationExecutionState executionState,
        bool commitTransaction, IsolationLevel? isolationLevel = null, CancellationToken cancellationToken = default) =>
        executionState.Transaction is null
            ? base.ExecuteNonQueryAsync(migrationCommands, connection, executionState, commitTransaction, isolationLevel, cancellationToken)
            : MigrateAsync(migrationCommands, executionState, Connection.StartCall(isAsync: true, cancellationToken));

    private static bool TurnsKeysOff(MigrationCommand command) => command.TransactionSuppressed
        && SqlText.Split(command.CommandText).Any(sql => sql.Pragma is (Statement.ForeignKeys, "0" or "OFF" or "FALSE" or "NO"));

    private static bool IsVacuum(MigrationCommand command) =>
        command.TransactionSuppressed && SqlText.Split(command.CommandText) is [{ Verb: "VACUUM" }];

    private async Task<int> MigrateAsync(IReadOnlyList<MigrationCommand> commands, MigrationExecutionState state, Call call)
    {
        var session = Connection.Client.Session;
        bool hasKeys = await HasKeysAsync(call).ConfigureAwait(false);
        bool suspendsKeys = hasKeys && !session.CanSwitchKeys && commands.Any(TurnsKeysOff);
        string[] history;
        int changes;
        try
        {
            if (suspendsKeys)
            {
                history = await CommitAsync(state, call).ConfigureAwait(false);
                session.SetForeignKeys(false);
                await BeginAsync(state, history, call).ConfigureAwait(false);
            }

            var broken = suspendsKeys ? await BrokenReferencesAsync(call).ConfigureAwait(false) : null;
            changes = await RunAsync(commands.Where(command => !IsVacuum(command)), call).ConfigureAwait(false);
            if (broken is not null) await CheckReferencesAsync(broken, state, call).ConfigureAwait(false); // I3
            bool leavesKeys = suspendsKeys || await HasKeysAsync(call).ConfigureAwait(false);
            history = await CommitAsync(state, call).ConfigureAwait(false); // I1
            (state.AnyOperationPerformed, hasKeys) = (true, leavesKeys);
        }
        finally
        {
            state.Transaction?.Dispose();
            state.Transaction = null;
            session.SetForeignKeys(hasKeys);
        }

        await RunAsync(commands.Where(IsVacuum), call).ConfigureAwait(false);
        await BeginAsync(state, history, call).ConfigureAwait(false);
        return changes;
    }

    private async Task<int> RunAsync(IEnumerable<MigrationCommand> commands, Call call)
    {
        var (client, timeout, changes) = (Connection.Client, Connection.Client.DefaultTimeout, 0);
        try
        {
            // On a file the timeout only limits the wait for the lock. So a slow statement is left to the node's limit.
            if (timeout > 0) client.DefaultTimeout = Math.Max(timeout, StatementSeconds);
            foreach (var command in commands)
            {
                client.Session.SwitchesKeys = command.TransactionSuppressed; // I3
                changes = call.IsAsync
                    ? await command.ExecuteNonQueryAsync(Connection, null, call.Cancellation).ConfigureAwait(false)
                    : command.ExecuteNonQuery(Connection);
            }

            return changes;
        }
        finally
        {
            (client.DefaultTimeout, client.Session.SwitchesKeys) = (timeout, false);
        }
    }

    private async Task<bool> HasKeysAsync(Call call) =>
        await Connection.RunAsync("PRAGMA foreign_keys", call).ConfigureAwait(false) is [[1L]];

    /// <summary>Returns the history that it leaves.</summary>
    private async Task<string[]> CommitAsync(MigrationExecutionState state, Call call)
    {
        string[] history = await HistoryAsync(call).ConfigureAwait(false);
        state.Transaction = null;
        await Connection.CommitAsync(call).ConfigureAwait(false);
        return history;
    }

    private async Task BeginAsync(MigrationExecutionState state, string[] history, Call call)
    {
        state.Transaction = await Connection.BeginAsync(call).ConfigureAwait(false);
        if (!(await HistoryAsync(call).ConfigureAwait(false)).SequenceEqual(history)) // I2
            throw new ClusterSqliteException("Another instance has migrated the database meanwhile.", SQLITE_BUSY, isTransient: true);
    }

    private async Task<string[]> HistoryAsync(Call call)
    {
        var history = current.Context.GetService<IHistoryRepository>();
        var rows = call.IsAsync
            ? await history.GetAppliedMigrationsAsync(call.Cancellation).ConfigureAwait(false)
            : history.GetAppliedMigrations();
        return [.. rows.Select(row => row.MigrationId)];
    }

    /// <summary>Their number for each table.</summary>
    private async Task<Dictionary<string, long>> BrokenReferencesAsync(Call call) =>
        (await Connection.RunAsync("SELECT [table], count(*) FROM pragma_foreign_key_check GROUP BY 1", call).ConfigureAwait(false))
        .ToDictionary(row => (string)row[0], row => (long)row[1]);

    private async Task CheckReferencesAsync(Dictionary<string, long> before, MigrationExecutionState state, Call call)
    {
        foreach (var (table, count) in await BrokenReferencesAsync(call).ConfigureAwait(false))
        {
            if (count <= before.GetValueOrDefault(table)) continue;
            throw new ClusterSqliteException(
                $"The migration {state.CurrentMigrationId} was rolled back: it leaves rows in {table} that refer to missing rows. " +
                "On nodes of 0.3.0, deletes do not cascade in a migration that rebuilds a table. Upgrade them, or delete those rows too.",
                SQLITE_CONSTRAINT_FOREIGNKEY);
        }
    }
}
