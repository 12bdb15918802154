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
/// I3. Foreign keys are on and off for the same statements as on a file.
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

    private static bool IsVacuum(MigrationCommand command) =>
        command.TransactionSuppressed && SqlText.Split(command.CommandText) is [{ Verb: "VACUUM" }];

    private async Task<int> MigrateAsync(IReadOnlyList<MigrationCommand> commands, MigrationExecutionState state, Call call)
    {
        var session = Connection.Client.Session;
        bool hasKeys = await HasKeysAsync(call).ConfigureAwait(false);
        string[] history;
        int changes;
        try
        {
            changes = await RunAsync(commands.Where(command => !IsVacuum(command)), call).ConfigureAwait(false);
            bool leavesKeys = await HasKeysAsync(call).ConfigureAwait(false);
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
}
