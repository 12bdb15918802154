using Microsoft.Extensions.DependencyInjection;

namespace Cluster.Client.Subscriptions;

/// <summary>
/// Commits to a target, and remembers the progress that is stored there. Invariant: each commit replaces the text that this keeper has
/// read or written last, and no text is written by two commits. So of all attempts that start from one text, at most one takes effect.
/// </summary>
internal sealed class ProgressKeeper<TWriter>(ITarget<TWriter> target, IServiceProvider services, Status status)
{
    /// <summary>Null if the target has none.</summary>
    public string? Text { get; private set; }

    /// <summary>Throws if a handler must not write there. A reset may write anywhere, because the feed begins after it.</summary>
    public Action<Written>? Check { get; init; }

    public async Task LoadAsync(CancellationToken cancellation) => Text = await target.ReadAsync(cancellation).ConfigureAwait(false);

    public async Task<bool> IsUnchangedAsync(CancellationToken cancellation) =>
        await target.ReadAsync(cancellation).ConfigureAwait(false) == Text;

    /// <summary>One attempt, without results. False if another has written meanwhile.</summary>
    public Task<bool> TryStoreAsync(Progress progress, CancellationToken cancellation) => AttemptAsync(
        progress.ToNewText(), static _ => Task.FromResult<IReadOnlyList<Func<TWriter, Task>>>([]), isReset: false, cancellation);

    /// <summary>Repeats the steps until they have taken effect once. False if another has written meanwhile.</summary>
    /// <param name="prepare">Makes the steps of one attempt.</param>
    /// <param name="canSplit">A <see cref="WriteConflictException"/> ends the attempts.</param>
    public async Task<bool> TryCommitAsync(
        Progress progress, Func<SubscriptionContext, Task<IReadOnlyList<Func<TWriter, Task>>>> prepare, bool isReset,
        CancellationToken cancellation, bool canSplit = false)
    {
        string next = progress.ToNewText();
        for (bool hasFailed = false; ; hasFailed = true)
        {
            try
            {
                // An attempt that has failed may have committed, or may do so late. Then the next one finds its text.
                bool isDue = !hasFailed || await IsUnchangedAsync(cancellation).ConfigureAwait(false);
                if (isDue && await AttemptAsync(next, prepare, isReset, cancellation).ConfigureAwait(false)) return true;
                if (await target.ReadAsync(cancellation).ConfigureAwait(false) != next) return false;
                Text = next;
                return true;
            }
            catch (Exception failure) when (failure is not StartOverException && !(canSplit && failure is WriteConflictException)
                && !cancellation.IsCancellationRequested)
            {
                await Task.Delay(status.Fail(failure), cancellation).ConfigureAwait(false);
            }
        }
    }

    private async Task<bool> AttemptAsync(
        string next, Func<SubscriptionContext, Task<IReadOnlyList<Func<TWriter, Task>>>> prepare, bool isReset,
        CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var scope = services.CreateAsyncScope();
        await using var disposing = scope.ConfigureAwait(false);
        var context = new SubscriptionContext(scope.ServiceProvider, cancellation);
        var steps = await prepare(context).ConfigureAwait(false);
        var commit = new Commit<TWriter>(Text, next, steps, isReset);
        if (!isReset && Check is not null) commit = commit with { Check = Check };
        if (!await target.TryCommitAsync(commit, context).ConfigureAwait(false)) return false;
        Text = next;
        return true;
    }
}
