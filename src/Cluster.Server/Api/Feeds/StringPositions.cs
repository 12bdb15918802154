using Cluster.Actors.Slots;
using Cluster.Actors.Slots.Changes;
using Cluster.Shards.Slots.Changes;

namespace Cluster.Server.Api.Feeds;

/// <summary>
/// The positions of a feed of strings that name their history. Each is a <see cref="FeedCursor"/> with one shard.
/// Invariant: a reading from such a position ends only where it has seen the shard's end. A bare LSN in a dropped shard counts as its end.
/// </summary>
internal sealed class StringPositions(ChangeFeed feed, SlotClient slots, string slot)
{
    public static ChangeFeedException Dropped(int shard) => new(
        $"a move has replaced shard {shard}, and its changes after the position are gone: start again from a full copy",
        isTransient: false);

    public string TextOf(int shard, FeedPosition position) =>
        new FeedCursor(feed.Elements.Lineage, slot) { Positions = { [shard] = position } }.ToString();

    /// <exception cref="FormatException">The text is no position of this slot.</exception>
    /// <exception cref="ChangeFeedException">It is of another history, or newer than this node's map.</exception>
    public (int Shard, FeedPosition Position) Parse(string text)
    {
        var cursor = FeedCursor.Parse(text.Trim(), feed.Elements.Lineage, slot, slots.Map);
        if (cursor.Positions.Count != 1 || cursor.IsCopying) throw new FormatException("expected the position of one shard");
        var (shard, position) = cursor.Positions.Single();
        return (shard, position);
    }
}
