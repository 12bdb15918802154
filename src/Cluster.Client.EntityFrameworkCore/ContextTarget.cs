using Cluster.Client.Subscriptions;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace Cluster.Client.EntityFrameworkCore;

internal sealed class ContextTarget<TContext>(ClusterClient client, string database, string name) : ITarget<TContext>
    where TContext : DbContext
{
    private readonly SqlProgress _progress = new(client.GetDatabase(database), name);

    public string Rules => $"sqlite:{database}";

    public Task<string?> ReadAsync(CancellationToken cancellation) => _progress.ReadAsync(cancellation);

    public async Task<bool> TryCommitAsync(Commit<TContext> commit, SubscriptionContext context)
    {
        var cancellation = context.CancellationToken;
        var db = context.Services.GetRequiredService<TContext>();
        var transaction = await db.Database.BeginTransactionAsync(cancellation).ConfigureAwait(false);
        await using var ending = transaction.ConfigureAwait(false);
        db.SavingChanges += CheckWrites;
        try
        {
            foreach (var step in commit.Steps)
            {
                await step(db).ConfigureAwait(false);

                // The queries of the next call must see these writes, and no entity that ExecuteUpdate has outdated.
                await db.SaveChangesAsync(cancellation).ConfigureAwait(false);
                db.ChangeTracker.Clear();
                cancellation.ThrowIfCancellationRequested();
            }
        }
        finally
        {
            db.SavingChanges -= CheckWrites;
        }

        var open = transaction.GetDbTransaction();
        if (!await _progress.TryReplaceAsync(open, commit.Expected, commit.Next, cancellation).ConfigureAwait(false)) return false;
        await transaction.CommitAsync(cancellation).ConfigureAwait(false);
        return true;

        void CheckWrites(object? sender, SavingChangesEventArgs saving)
        {
            foreach (var entry in db.ChangeTracker.Entries().Where(entry => entry.State != EntityState.Unchanged))
                commit.Check(new Written.Table(database, entry.Metadata.GetTableName()));
        }
    }
}
