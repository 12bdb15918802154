namespace Cluster.Client.Subscriptions;

/// <summary>Stores the progress after the handler has returned. It is in a bucket, because a flush of the keys must not lose it.</summary>
internal sealed class NoTarget(ClusterClient client, string name) : ITarget<SubscriptionContext>
{
    private readonly DocumentTarget _progress = new(client.GetDocuments(Progress.Place), name);

    public Task<string?> ReadAsync(CancellationToken cancellation) => _progress.ReadAsync(cancellation);

    public async Task<bool> TryCommitAsync(Commit<SubscriptionContext> commit, SubscriptionContext context)
    {
        await commit.RunStepsAsync(context, context.CancellationToken).ConfigureAwait(false);
        return await _progress.TryCommitAsync(new(commit.Expected, commit.Next, []), context).ConfigureAwait(false);
    }
}
