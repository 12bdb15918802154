using System.Runtime.ExceptionServices;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Update;
using Microsoft.EntityFrameworkCore.Update.Internal;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Lets a save's own transaction begin with its first batch. As on a file, a failure to begin is no DbUpdateException.</summary>
internal sealed class SaveExecutor(ICurrentDbContext context, IDiagnosticsLogger<DbLoggerCategory.Update> logger)
    : BatchExecutor(context, logger)
{
    /// <summary>Whether a transaction or savepoint of its own surrounds the statements of a save.</summary>
    public static bool UndoesFailure(DbContext context) => context.Database.CurrentTransaction is null
        ? context.Database.AutoTransactionBehavior != AutoTransactionBehavior.Never
        : context.Database.AutoSavepointsEnabled;

    public override int Execute(IEnumerable<ModificationCommandBatch> commandBatches, IRelationalConnection connection) =>
        SaveAsync(connection, () => Task.FromResult(base.Execute(commandBatches, connection))).GetAwaiter().GetResult();

    public override Task<int> ExecuteAsync(
        IEnumerable<ModificationCommandBatch> commandBatches, IRelationalConnection connection,
        CancellationToken cancellationToken = default) =>
        SaveAsync(connection, () => base.ExecuteAsync(commandBatches, connection, cancellationToken));

    private async Task<int> SaveAsync(IRelationalConnection connection, Func<Task<int>> save)
    {
        var own = (ContextConnection)connection;
        bool isUndone = UndoesFailure(CurrentContext.Context);
        own.CountAcceptedSaves();
        own.IsSaving = true;
        try
        {
            return await save().ConfigureAwait(false);
        }
        catch (DbUpdateException error) when (error.InnerException is ClusterSqliteException { IsOfBegin: true } cause)
        {
            ExceptionDispatchInfo.Throw(cause);
            throw;
        }
        catch (DbUpdateException error) when (isUndone)
        {
            error.Data[ClusterSqliteException.UndoneSave] = true;
            throw;
        }
        finally
        {
            own.IsSaving = false;
        }
    }
}
