namespace Cluster.Shards.Slots.Changes;

/// <summary>The feed cannot continue on this node. The message says what to do.</summary>
internal sealed class ChangeFeedException(string message, bool isTransient) : Exception(message)
{
    /// <summary>
    /// Whether a retry here or on another node may succeed. If false, the slot is lost, missing or at its end, or the feed cannot
    /// continue the position.
    /// </summary>
    public bool IsTransient => isTransient;

    /// <summary>The position belongs to another history of the shard.</summary>
    internal bool IsOfOtherHistory { get; init; }

    /// <param name="error">The reply to a slot command.</param>
    public static ChangeFeedException Of(string error) => IsOfOlderNode(error)
        ? new("a node that runs 0.6.0 cannot serve a consumer or archiver slot as a feed: repeat this after all nodes are upgraded. "
            + "The slot keeps its changes", isTransient: true)
        : new(error, error.Split(' ')[0] is not ("NOSLOT" or "SLOTLOST" or "SEALED" or "ERR"));

    /// <summary>This build asks again for a slot without elements. So only such a node's refusal of one gets as far as an error.</summary>
    internal static bool IsOfOlderNode(string error) => SlotErrors.IsWithoutElements(error) || error == SlotErrors.UnknownCommand;

    internal static ChangeFeedException Passed(int shard) => new(
        $"a move has replaced shard {shard}, and the slot no longer holds its changes after the cursor: start again from a copy",
        isTransient: false);
}
