using System.Collections.Immutable;
using Cluster.Platform.Threading;

namespace Cluster.Shards.Topology.Moves;

/// <summary>
/// Applies the orders that begin and end moves (docs/design/moves.md). Pure; run by the meta shard's leader.
/// Invariants:
/// O1 An order names its move by number. So a late or repeated one never begins, ends or cancels another move.
/// O2 Only the driver ends a move. An operator's cancellation is a wish, because the move may be sealed already.
/// </summary>
internal static class MoveRules
{
    public const long DefaultBytesPerSecond = 64 << 20;

    public const string ByOperator = "an operator cancelled it";

    /// <param name="time">Cluster time, µs.</param>
    public static (string Error, TopologyContent? Changed) Apply(
        TopologyContent content, AdminRequest order, Func<Guid, bool> isHere, long time)
    {
        var (map, move) = (content.Map, order.Argument);
        if (order is { Verb: AdminOperation.BeginMove, Wish: { } wish }) return Begin(content, move, wish, isHere);
        if (order.Verb == AdminOperation.DropShard) return ("", Drop(content, shard: order.Argument));
        if (move < 1 || move > map.Moves) return ($"ERR there is no move {move}", null);
        var layout = content.Layout!;
        if (move < map.Moves || !map.IsMoving)
            return order.Verb == (WasCancelled(map, move) ? AdminOperation.MoveFinished : AdminOperation.MoveCancelled)
                ? ($"ERR move {move} has ended otherwise", null)
                : ("", null);
        string reason = layout.Cancellation.Length > 0 ? layout.Cancellation : order.Reason.Length > 0 ? order.Reason : ByOperator;
        return ("", With(content, order.Verb switch
        {
            AdminOperation.MoveFinished => layout with { Map = map.Finished, Cancellation = "", EndedAt = time },
            AdminOperation.MoveCancelled => layout with { Map = map.WithMoveCancelled(), Cancellation = reason },
            _ => layout with { Cancellation = reason },
        }));
    }

    public static bool WasCancelled(ShardMap map, int move) => map.Shards.Any(shard => shard.BornIn == move && shard.LeftIn == move);

    /// <summary>No change means that the shards are as wished, or that the move has begun already.</summary>
    public static (string Error, TopologyContent? Changed) Begin(TopologyContent content, int move, MoveWish wish, Func<Guid, bool> isHere)
    {
        var map = content.Map;
        if (move >= 1 && move <= map.Moves) return Join(content, move, wish);
        if (map.IsMoving) return (Busy(map.Moves), null);
        if (move != map.Moves + 1) return ($"ERR the next move has number {map.Moves + 1}, not {move}", null);
        if (wish.Goal == MoveGoal.Current) return ("ERR no move is under way", null);
        var (error, ranges) = RangePlanner.Plan(map, move, wish);
        if (error.Length > 0) return (error, null);
        var next = map.WithMoveTo(ranges);
        if (!next.IsMoving) return ("", null);
        if (next.Shards.Length > ShardMap.NumbersMax)
            return ($"ERR the move needs {next.Children.Length} new shards, and only {ShardMap.NumbersMax - map.Shards.Length} of the "
                + $"cluster's {ShardMap.NumbersMax} shard numbers are left", null);
        if (next.Running.Length > ThreadPlan.ShardsMax)
            return ($"ERR {next.Running.Length} old and new shards would run during the move, and the limit is {ThreadPlan.ShardsMax}: "
                + "split single shards, or wait until retired ones are dropped", null);

        var serving = content.Nodes.Where(node => content.TakesVoters(node.Id)).OrderBy(node => node.Id).ToArray();
        var present = Array.FindAll(serving, node => isHere(node.Id) && content.MarkOf(node.Id).Presence != NodePresence.Leaving);
        int copies = Math.Clamp(serving.Length, 1, content.Replicas);
        if (present.Length < copies)
            return ($"TRYAGAIN the new shards need {copies} reachable nodes that serve, and there are {present.Length}: "
                + "start or replace those that CLUSTER PLACEMENT lists as unreachable", null);
        var born = ChildPlacement.Of(content, next, present, copies);
        var life = content.Life ?? MembershipHistory.Begin(content);
        long rate = wish.BytesPerSecond < 0 ? DefaultBytesPerSecond : wish.BytesPerSecond;
        return ("", content with
        {
            Epoch = content.Epoch + 1,
            Placements = content.Placements.AddRange(born),
            Life = life with { Births = life.Births.AddRange(born) },
            Layout = new ShardLayout(next, wish.IsForced, rate, EndedAt: content.Layout?.EndedAt ?? 0),
        });
    }

    /// <summary>The same wish again may change the rate, or force the move.</summary>
    private static (string, TopologyContent?) Join(TopologyContent content, int move, MoveWish wish)
    {
        var (layout, map) = (content.Layout!, content.Map);
        bool isUnderWay = move == map.Moves && map.IsMoving;
        if (wish.Goal != MoveGoal.Current)
        {
            var wished = RangePlanner.Plan(map, move, wish).Ranges.Except(RangePlanner.KeysBefore(map, move));
            if (!wished.ToHashSet().SetEquals(map.Shards.Where(shard => shard.BornIn == move).Select(static shard => shard.Keys)))
                return (isUnderWay ? Busy(move) : $"ERR move {move} had another goal: repeat the command", null);
        }

        long rate = wish.BytesPerSecond < 0 ? layout.BytesPerSecond : wish.BytesPerSecond;
        return ("", isUnderWay ? With(content, layout with { IsForced = layout.IsForced || wish.IsForced, BytesPerSecond = rate }) : null);
    }

    private static TopologyContent? Drop(TopologyContent content, int shard) =>
        content.Map.Is(shard, ShardLife.Retired) ? With(content, content.Layout! with { Map = content.Map.Without(shard) }) : null;

    private static string Busy(int move) =>
        $"ERR move {move} is under way, with another goal: wait for it, or end it with CLUSTER RESHARD CANCEL";

    /// <summary>Shards that are gone lose their nodes.</summary>
    private static TopologyContent? With(TopologyContent content, ShardLayout layout)
    {
        if (layout == content.Layout) return null;
        var life = content.Life ?? MembershipHistory.Begin(content);
        return content with
        {
            Epoch = content.Epoch + 1,
            Placements = OfRunning(content.Placements),
            Life = life with { Births = OfRunning(life.Births), Pinned = life.Pinned.RemoveAll(shard => !layout.Map.Runs(shard)) },
            Layout = layout,
        };

        ImmutableArray<ImmutableArray<Guid>> OfRunning(ImmutableArray<ImmutableArray<Guid>> all) =>
            [.. all.Select((nodes, shard) => layout.Map.Runs(shard) ? nodes : [])];
    }
}
