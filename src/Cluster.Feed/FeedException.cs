namespace Cluster.Feed;

/// <summary>Why a feed cannot be read.</summary>
public enum FeedError
{
    /// <summary>No node has served the request within <see cref="FeedClientOptions.RetryFor"/>. The cursor is still good.</summary>
    Unavailable = 0,

    /// <summary>Changes after the cursor are gone. Discard the results, and read without a cursor, with FeedRange.FromCopy.</summary>
    Gap = 1,

    /// <summary>The cursor is of another cluster, or from before a restore or an unsafe recovery. Do as for a gap.</summary>
    OtherHistory = 2,

    /// <summary>There is no slot of elements with that name.</summary>
    NoSlot = 3,

    /// <summary>The credentials, their rights or the request were refused.</summary>
    Refused = 4,
}

/// <summary>The message says what to do.</summary>
public sealed class FeedException(FeedError error, string message) : Exception(message)
{
    public FeedError Error => error;
}
