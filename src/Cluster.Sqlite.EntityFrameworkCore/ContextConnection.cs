using System.Data.Common;

namespace Cluster.Sqlite.EntityFrameworkCore;

internal sealed class ContextConnection(RelationalConnectionDependencies dependencies) : RelationalConnection(dependencies)
{
    public ClusterSqliteConnection Client => (ClusterSqliteConnection)DbConnection;

    public static ContextConnection Of(DbContext context) => (ContextConnection)context.GetService<IRelationalConnection>();

    public Call StartCall(bool isAsync, CancellationToken cancellation = default) =>
        new(isAsync, CommandTimeout ?? Client.DefaultTimeout, cancellation);

    public async Task<IDbContextTransaction> BeginAsync(Call call) =>
        call.IsAsync ? await BeginTransactionAsync(call.Cancellation).ConfigureAwait(false) : BeginTransaction();

    public async Task CommitAsync(Call call)
    {
        using var transaction = CurrentTransaction!;
        if (call.IsAsync) await transaction.CommitAsync(call.Cancellation).ConfigureAwait(false);
        else transaction.Commit();
    }

    /// <summary>The rows of one statement.</summary>
    public async Task<List<object[]>> RunAsync(string sql, Call call)
    {
        Open();
        try
        {
            return [.. (await Client.Session.ExecuteAsync(SqlText.Split(sql), call).ConfigureAwait(false))[0].Rows];
        }
        finally
        {
            Close();
        }
    }

    protected override DbConnection CreateDbConnection()
    {
        var connection = new ClusterSqliteConnection(ConnectionString);
        if (CommandTimeout is { } seconds) connection.DefaultTimeout = seconds;
        return connection;
    }
}
