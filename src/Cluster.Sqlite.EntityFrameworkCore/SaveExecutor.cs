using System.Runtime.ExceptionServices;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Update;
using Microsoft.EntityFrameworkCore.Update.Internal;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Lets a save's own transaction begin with its first batch. As on a file, a failure to begin is no DbUpdateException.</summary>
internal sealed class SaveExecutor(ICurrentDbContext context, IDiagnosticsLogger<DbLoggerCategory.Update> logger)
    : BatchExecutor(context, logger)
{
    public override int Execute(IEnumerable<ModificationCommandBatch> commandBatches, IRelationalConnection connection) =>
        SaveAsync(connection, () => Task.FromResult(base.Execute(commandBatches, connection))).GetAwaiter().GetResult();

    public override Task<int> ExecuteAsync(
        IEnumerable<ModificationCommandBatch> commandBatches, IRelationalConnection connection,
        CancellationToken cancellationToken = default) =>
        SaveAsync(connection, () => base.ExecuteAsync(commandBatches, connection, cancellationToken));

    private static async Task<int> SaveAsync(IRelationalConnection connection, Func<Task<int>> save)
    {
        var own = (ContextConnection)connection;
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
        finally
        {
            own.IsSaving = false;
        }
    }
}
