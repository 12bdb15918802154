namespace Cluster.Feed;

/// <summary>Whole atomic writes, or a part of the initial copy. Store the results of its changes together with its cursor.</summary>
public sealed class FeedBatch
{
    /// <summary>In order. A batch without changes comes at least every 5 s.</summary>
    public required IReadOnlyList<FeedChange> Changes { get; init; }

    /// <summary>Continues after this batch, at any node.</summary>
    public required string Cursor { get; init; }

    /// <summary>More of the initial copy will follow.</summary>
    public bool IsCopying { get; init; }

    /// <summary>About how many log records are still to come. Null during the copy, and for a moment after connecting.</summary>
    public long? Behind { get; init; }
}
