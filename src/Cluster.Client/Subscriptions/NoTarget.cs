namespace Cluster.Client.Subscriptions;

/// <summary>Stores the progress after the handler has returned. It is in a bucket, because a flush of the keys must not lose it.</summary>
internal sealed class NoTarget(ClusterClient client, string name) : ITarget<SubscriptionContext>
{
    private readonly DocumentTarget _progress = new(client, Progress.Place, name);

    /// <summary>The steps that have succeeded in the attempts of one commit. The next attempt leaves them out.</summary>
    private (string? Next, int Count) _done;

    public string Rules => _progress.Rules;

    public Task<string?> ReadAsync(CancellationToken cancellation) => _progress.ReadAsync(cancellation);

    public async Task<bool> TryCommitAsync(Commit<SubscriptionContext> commit, SubscriptionContext context)
    {
        for (int step = _done.Next == commit.Next ? _done.Count : 0; step < commit.Steps.Count; step++)
        {
            context.CancellationToken.ThrowIfCancellationRequested();
            await commit.Steps[step](context).ConfigureAwait(false);
            _done = (commit.Next, step + 1);
        }

        return await _progress.TryCommitAsync(new(commit.Expected, commit.Next, []), context).ConfigureAwait(false);
    }
}
