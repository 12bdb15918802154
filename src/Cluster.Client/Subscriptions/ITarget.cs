namespace Cluster.Client.Subscriptions;

/// <summary>Stores the progress of one subscription, together with its results.</summary>
internal interface ITarget<TWriter>
{
    /// <summary>The ACL rules that it needs.</summary>
    string Rules { get; }

    /// <summary>The stored progress, with every commit that was acknowledged before the call. Null if there is none.</summary>
    Task<string?> ReadAsync(CancellationToken cancellation);

    /// <summary>
    /// Runs the steps. Their writes and the next progress take effect together, and only in the place of the expected progress. After an
    /// exception the outcome is unknown.
    /// </summary>
    /// <returns>False if another progress is stored.</returns>
    Task<bool> TryCommitAsync(Commit<TWriter> commit, SubscriptionContext context);
}

/// <summary>The attempt has not committed. The writes of its changes may be possible in separate commits.</summary>
internal sealed class WriteConflictException(string message, Exception? cause = null) : InvalidOperationException(message, cause);

/// <param name="Expected">Null if no progress is stored.</param>
/// <param name="IsReset">Its writes may take effect in parts, because no cursor is stored.</param>
internal sealed record Commit<TWriter>(string? Expected, string Next, IReadOnlyList<Func<TWriter, Task>> Steps, bool IsReset = false)
{
    /// <summary>Throws if the steps must not write there.</summary>
    public Action<Written> Check { get; init; } = static _ => { };

    public async Task RunStepsAsync(TWriter writer, CancellationToken cancellation)
    {
        foreach (var step in Steps)
        {
            cancellation.ThrowIfCancellationRequested();
            await step(writer).ConfigureAwait(false);
        }
    }
}
