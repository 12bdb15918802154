using System.Data.Common;

namespace Cluster.Client.Subscriptions;

internal sealed class ConnectionTarget(ClusterClient client, string database, string name) : ITarget<DbConnection>
{
    private readonly SqlProgress _progress = new(client.GetDatabase(database), name);

    public string Rules => $"sqlite:{database}";

    public Task<string?> ReadAsync(CancellationToken cancellation) => _progress.ReadAsync(cancellation);

    public async Task<bool> TryCommitAsync(Commit<DbConnection> commit, SubscriptionContext context)
    {
        var cancellation = context.CancellationToken;
        var connection = await client.GetDatabase(database).OpenConnectionAsync(cancellation).ConfigureAwait(false);
        await using var closing = connection.ConfigureAwait(false);
        var transaction = await connection.BeginTransactionAsync(cancellation).ConfigureAwait(false);
        await using var ending = transaction.ConfigureAwait(false);
        await commit.RunStepsAsync(connection, cancellation).ConfigureAwait(false);
        if (!await _progress.TryReplaceAsync(transaction, commit.Expected, commit.Next, cancellation).ConfigureAwait(false)) return false;
        await transaction.CommitAsync(cancellation).ConfigureAwait(false);
        return true;
    }
}
