using Cluster.Commands.Keys;
using Cluster.Commands.Protocol;
using Cluster.Platform.Threading;

namespace Cluster.Shards.Topology.Moves;

/// <summary>
/// Turns a wish into the keys of all shards after the move (docs/operations/resharding.md). Pure.
/// It keeps the invariants of <see cref="ShardMap"/>. Of the shards with a range of hash slots, only the first has whole databases too.
/// </summary>
internal static class RangePlanner
{
    /// <summary>Plans on the shards that served before that move, so a repeated order gets the same plan.</summary>
    /// <returns>An error, or ranges that together have every key once.</returns>
    public static (string Error, KeyRange[] Ranges) Plan(ShardMap map, int move, MoveWish wish)
    {
        var now = KeysBefore(map, move);
        int subject = wish.Subject;
        return wish.Goal switch
        {
            MoveGoal.Count when subject is < 1 or > ThreadPlan.ShardsMax =>
                Refuse($"expected 1 to {ThreadPlan.ShardsMax} shards, got {subject}"),
            MoveGoal.Count => Accept(Divide(now, subject)),
            MoveGoal.Split when (uint)subject < (uint)map.Shards.Length && Served(map[subject], move) =>
                Split(now, subject, map[subject].Keys),
            MoveGoal.Split => Refuse($"shard {subject} does not serve: CLUSTER RESHARD STATUS lists the shards"),
            MoveGoal.Single => Accept([KeyRange.All]),
            < MoveGoal.Separate or > MoveGoal.Spread => Refuse("this node does not support that move: run the same version on all nodes"),
            _ when subject is < 0 or >= Databases.Usual =>
                Refuse($"expected a database from 0 to {Databases.Usual - 1}, got {subject}: higher ones move with the last of these"),
            MoveGoal.Separate => Accept([.. now.Select(keys => Without(keys, subject)), KeyRange.Of(1 << subject, 0, 0, 0)]),
            MoveGoal.Whole when now.Exists(keys => keys.HasWhole(subject)) => Accept(now),
            MoveGoal.Whole or MoveGoal.Join => Accept(Join(now, subject)),
            _ => Spread(now, subject),
        };
    }

    public static List<KeyRange> KeysBefore(ShardMap map, int move) =>
        [.. map.Shards.Where(shard => Served(shard, move)).Select(static shard => shard.Keys)];

    private static bool Served(MappedShard shard, int move) => shard.BornIn < move && (shard.LeftIn == 0 || shard.LeftIn >= move);

    /// <summary>The range that begins at hash slot 0. Without ranges, the shard with the most databases, then with the lowest.</summary>
    private static KeyRange FirstOf(IEnumerable<KeyRange> shards) =>
        shards.MinBy(static keys => (keys.Spread == 0, keys.First, -int.PopCount(keys.Whole), int.TrailingZeroCount(keys.Whole)));

    private static IEnumerable<KeyRange> Divide(List<KeyRange> now, int count)
    {
        bool hasRanges = now.Exists(static keys => keys.Spread != 0);
        var divided = now.FindAll(keys => hasRanges ? keys.Spread != 0 : keys.HasWhole(0));
        int spread = hasRanges ? divided[0].Spread : 1;
        int whole = divided.Aggregate(0, static (all, keys) => all | keys.Whole) & ~spread;
        return Enumerable.Range(0, count)
            .Select(at => KeyRange.Of(at == 0 ? whole : 0, spread, HashSlot.FirstOf(at, count), HashSlot.FirstOf(at + 1, count) - 1))
            .Concat(now.Except(divided));
    }

    private static (string, KeyRange[]) Split(List<KeyRange> now, int shard, KeyRange keys)
    {
        if (keys.Spread == 0)
            return keys.HasWhole(0) && now.TrueForAll(static other => other.Spread == 0)
                ? Accept(Divide(now, 2))
                : Refuse($"shard {shard} has no range of hash slots to split, only the whole {keys}: spread or separate a database");
        if (keys.First == keys.Last) return Refuse($"shard {shard} has only hash slot {keys.First}, which cannot be split");
        int middle = (keys.First + keys.Last) / 2;
        return Accept([keys with { Last = middle }, keys with { Whole = 0, First = middle + 1 }, .. now.Where(other => other != keys)]);
    }

    private static IEnumerable<KeyRange> Join(List<KeyRange> now, int database)
    {
        var others = now.ConvertAll(keys => Without(keys, database)).FindAll(HasKeys);
        var first = FirstOf(others);
        return others.Select(keys => keys == first ? keys with { Whole = (ushort)(keys.Whole | (1 << database)) } : keys);
    }

    private static (string, KeyRange[]) Spread(List<KeyRange> now, int database) => now.TrueForAll(static keys => keys.Spread == 0)
        ? Refuse($"there are no ranges of hash slots to spread database {database} over: raise the number of shards first")
        : Accept(now.Select(keys => KeyRange.Of(
            keys.Whole & ~(1 << database), keys.Spread == 0 ? 0 : keys.Spread | (1 << database), keys.First, keys.Last)));

    private static KeyRange Without(KeyRange keys, int database) =>
        KeyRange.Of(keys.Whole & ~(1 << database), keys.Spread & ~(1 << database), keys.First, keys.Last);

    private static bool HasKeys(KeyRange keys) => (keys.Whole | keys.Spread) != 0;

    private static (string, KeyRange[]) Accept(IEnumerable<KeyRange> ranges) =>
        ("", [.. ranges.Where(HasKeys).OrderBy(static keys => (keys.Spread == 0, keys.First, int.TrailingZeroCount(keys.Whole)))]);

    private static (string, KeyRange[]) Refuse(string cause) => ("ERR " + cause, []);
}
