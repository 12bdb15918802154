using Cluster.Feed;

namespace Cluster.Client.Subscriptions;

/// <summary>
/// Reads the feed of a table or collection beyond a change that fails. A row from before a migration may never load again, but the new copy
/// after that migration replaces it.
/// </summary>
internal sealed class Lookahead<TChange>(FeedClient feed, Source<TChange> source)
{
    /// <summary>No change between the failing one and this cursor is a reason to start over.</summary>
    public string? Cursor { get; set; }

    /// <summary>Call it before a copy, whose cursors lead to no later change.</summary>
    public async Task BeginNowAsync(CancellationToken cancellation) =>
        Cursor = (await feed.ReadAsync(cursor: null, FeedRange.FromNow, cancellation).FirstAsync(cancellation).ConfigureAwait(false))
            .Cursor;

    /// <exception cref="StartOverException">A later change asks for it.</exception>
    public async Task CheckAsync(CancellationToken cancellation)
    {
        try
        {
            await foreach (var batch in feed.ReadAsync(Cursor, FeedRange.UntilNow, cancellation).ConfigureAwait(false))
            {
                if (batch.IsCopying) throw StartOverException.ForAnotherCopy();
                foreach (var change in batch.Changes)
                    if (source.ReasonToStartOver(change, canRebuild: true) is { } reason) throw new StartOverException(reason);
                Cursor = batch.Cursor;
            }
        }
        catch (FeedException end) when (end.Error is not (FeedError.Unavailable or FeedError.Refused))
        {
            throw new StartOverException(end.Message);
        }
    }
}
