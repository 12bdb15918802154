using Cluster.Archive.Chain;
using Cluster.Storage.Keys;

namespace Cluster.Archive.Moves;

/// <summary>The restorable periods across moves. Between two moves only the shards that had the keys count. Pure.</summary>
internal static class MovePeriods
{
    public static RestorePeriods Of(MoveHistory history, MovePlanner planner)
    {
        List<int> moves = [0, .. history.Moves];
        var (bounds, windows) = (new List<RestoreRange>(), new List<RestoreRange>());
        for (var i = 0; i < moves.Count; i++)
        {
            if ((i == 0 ? long.MinValue : ReadyAt(moves[i])) is not { } from)
                continue;
            var through = i + 1 < moves.Count ? LastBefore(moves[i + 1]) : long.MaxValue;
            var periods = RestorePeriods.Of(planner.ShardsAfter(moves[i]));
            bounds.AddRange(Within(periods.Possible is { } possible ? [possible] : [], from, through));
            foreach (var window in Within(periods.Windows, from, through))
            {
                if (windows is [.., var last] && window.From <= last.Through + 1)
                    windows[^1] = last with { Through = Math.Max(last.Through, window.Through) };
                else
                    windows.Add(window);
            }
        }

        return new(bounds.Count == 0 ? null : new RestoreRange(bounds[0].From, bounds[^1].Through), windows);

        long? ReadyAt(int move)
        {
            var times = history.ChildrenOf(move).Select(planner.ChainsOf).Select(static child => TimeOf(child, child.Filled)).ToList();
            return times.Contains(null) ? null : times.Max();
        }

        // Without every Ready record, only the time before the seal is known to be the parents'.
        long LastBefore(int move) =>
            (history.ChildrenOf(move).TrueForAll(child => planner.ChainsOf(child).Filled is { Phase: MovePhase.Ready, Move: > 0 })
                ? ReadyAt(move)
                : history.ParentsOf(move).Select(planner.ChainsOf).Max(static parent => TimeOf(parent, parent.Seal))) - 1 ?? long.MaxValue;
    }

    private static long? TimeOf(ShardChains shard, ArchivedPhase? mark) =>
        mark is { } found ? shard.Times.Of(found.Lsn, found.Time).Latest : null;

    private static IEnumerable<RestoreRange> Within(IReadOnlyList<RestoreRange> ranges, long from, long through) => ranges
        .Select(range => new RestoreRange(Math.Max(range.From, from), Math.Min(range.Through, through)))
        .Where(static range => !range.IsEmpty);
}
