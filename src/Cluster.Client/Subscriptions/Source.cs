using Cluster.Feed;

namespace Cluster.Client.Subscriptions;

/// <summary>Picks the changes of a feed that a subscription follows, and gives them their type. One thread at a time.</summary>
internal abstract class Source<TChange>
{
    /// <summary>Stored with the cursor. It differs whenever the slot or the selected changes do.</summary>
    public abstract string Description { get; }

    /// <summary>What its slot follows. Null for events.</summary>
    public virtual FeedSource? Feed => null;

    /// <summary>A database or a bucket has one order of changes, which each reading repeats. Shards have none among them.</summary>
    public virtual bool HasOneOrder => Feed is not null;

    /// <summary>The ACL rules that it needs, besides that of the slot.</summary>
    public abstract string Rules { get; }

    /// <summary>True if such a write would come back as a change.</summary>
    public virtual bool Delivers(Written written) => false;

    /// <summary>A sentence if the source does not exist, although a slot can follow it. Otherwise null.</summary>
    public virtual Task<string?> DescribeAbsenceAsync(CancellationToken cancellation) => Task.FromResult<string?>(null);

    /// <summary>A feed of keys leaves out what the user may not read. This fails instead.</summary>
    public virtual Task CheckRightsAsync() => Task.CompletedTask;

    /// <summary>Null if the results so far stay valid after this change.</summary>
    /// <param name="canRebuild">The subscription would take a new copy unasked.</param>
    public virtual string? ReasonToStartOver(FeedChange change, bool canRebuild) => change switch
    {
        { Operation: not "flush" } => null,
        { Reason: "drop" } => $"{change.Table ?? "its source"} was dropped",
        { Reason: "schema" } => "a change of the schema has replaced its table",
        { Reason: "import" } => "an import has replaced its source",
        { Reason: "too-large" } => "a transaction was too large for the feed",
        { Reason: not null } or { Time: null } => "the feed has begun another copy",
        _ => null,
    };

    public abstract bool Selects(FeedChange change);

    /// <summary>Each call returns new objects.</summary>
    /// <param name="changes">Selected ones.</param>
    /// <exception cref="StartOverException">They are too old to be read.</exception>
    public abstract Task<List<TChange>> TranslateAsync(IEnumerable<FeedChange> changes, SubscriptionContext context);
}

/// <summary>The subscription cannot go on from its cursor. The message is the reason.</summary>
internal sealed class StartOverException(string reason) : Exception(reason)
{
    /// <summary>The exact cause comes only with the copy's flush, after a node has stored the whole copy.</summary>
    public static StartOverException ForAnotherCopy() =>
        new("the feed has begun another copy, as after an import, a migration that rebuilds the table, or a very large transaction");
}
