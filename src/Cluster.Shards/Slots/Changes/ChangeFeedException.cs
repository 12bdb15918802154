namespace Cluster.Actors.Slots.Changes;

/// <summary>The feed cannot continue on this node. The message says what to do.</summary>
public sealed class ChangeFeedException(string message, bool isTransient) : Exception(message)
{
    /// <summary>
    /// Whether a retry here or on another node may succeed. If false, the slot is lost, missing or at its end, or the feed cannot
    /// continue the position.
    /// </summary>
    public bool IsTransient => isTransient;

    /// <summary>Not empty if a move has ended the shard's feed. Its changes were delivered, and later ones are in these.</summary>
    public IReadOnlyList<int> Children { get; internal init; } = [];

    /// <summary>All shards whose feeds must have ended before the <see cref="Children"/> are read. A join has several.</summary>
    public IReadOnlyList<int> Parents { get; internal init; } = [];

    /// <summary>The position at which the feed has ended. None if the shard no longer has the slot.</summary>
    internal Lsn Through { get; init; }

    /// <summary>The position belongs to another history of the shard.</summary>
    internal bool IsOfOtherHistory { get; init; }

    /// <param name="error">The reply to a slot command.</param>
    public static ChangeFeedException Of(string error) =>
        new(error, error.Split(' ')[0] is not ("NOSLOT" or "SLOTLOST" or "SEALED" or "ERR"));
}
