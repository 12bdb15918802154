using Cluster.Shards.Wire;
using ClusterConnections;

namespace Cluster.Shards.Slots.Changes;

internal enum FeedFailure
{
    /// <summary>A retry here or on another node may succeed.</summary>
    Unavailable,

    /// <summary>The changes after the position are gone, or cannot be described.</summary>
    Gap,

    /// <summary>The position belongs to another history of the shard.</summary>
    OtherHistory,

    NoSlot,

    /// <summary>The shard has refused what was asked of the slot.</summary>
    Invalid,

    /// <summary>The user may not read what the slot follows.</summary>
    Denied,
}

/// <summary>The feed cannot continue on this node. The message says what to do.</summary>
internal sealed class ChangeFeedException(string message, FeedFailure code) : Exception(message)
{
    public FeedFailure Code => code;

    public bool IsTransient => code == FeedFailure.Unavailable;

    /// <param name="error">The reply to a slot command.</param>
    /// <param name="otherwise">The failure if the error has none of the codes that end a feed.</param>
    public static ChangeFeedException Of(string error, FeedFailure otherwise = FeedFailure.Unavailable)
    {
        // This build asks again for a slot without elements. So only an older node's refusal of one gets here.
        if (PeerErrors.CodeOf(error) is PeerError.SlotWithoutElements or PeerError.UnknownSlotCommand)
        {
            return new("a node that runs 0.6.0 cannot serve a consumer or archiver slot as a feed: repeat this after all nodes are "
                + "upgraded. The slot keeps its changes", FeedFailure.Unavailable);
        }

        return new(error, RedisError.CodeOf(error) switch
        {
            RedisCode.NoSlot => FeedFailure.NoSlot,
            RedisCode.SlotLost or RedisCode.Sealed => FeedFailure.Gap,
            RedisCode.Err => FeedFailure.Invalid,
            _ => otherwise,
        });
    }

    internal static ChangeFeedException CreatedLater(int shard) =>
        new($"the slot was created after the cursor in shard {shard}: start again from a copy", FeedFailure.Gap);

    internal static ChangeFeedException Passed(int shard) => new(
        $"a move has replaced shard {shard}, and the slot no longer holds its changes after the cursor: start again from a copy",
        FeedFailure.Gap);
}
