using Cluster.Commands.Keys;
using Cluster.Commands.Placement;
using Cluster.Commands.Protocol;
using Cluster.Shards.Topology.Moves;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Shards.Tests.Topology.Moves;

public sealed class RangePlannerTests
{
    [Theory]
    [InlineData(1, 4)]
    [InlineData(3, 1)]
    [InlineData(7, 2)]
    [InlineData(3, 1000)]
    public void A_count_gives_the_shards_of_a_new_cluster(int from, int to)
    {
        var map = After(ShardMap.Initial(from), MoveGoal.Count, to);
        Assert.Equal(ShardMap.Initial(to).Shards.Select(shard => shard.Keys), map.Serving.Select(shard => map[shard].Keys));
    }

    [Theory]
    [InlineData("Split 1", "slots 0-8191 of database 0, and databases 1 and higher|"
        + "slots 8192-12287 of database 0|slots 12288-16383 of database 0")]
    [InlineData("Whole 0", "databases 0 and higher")]
    [InlineData("Separate 0", "database 0|databases 1 and higher")]
    [InlineData("Separate 0;Count 2", "databases 1 and higher|slots 0-8191 of database 0|slots 8192-16383 of database 0")]
    [InlineData("Separate 3;Count 1", "database 3|databases 0-2,4 and higher")]
    [InlineData("Separate 3;Count 1;Whole 3", "database 3|databases 0-2,4 and higher")]
    [InlineData("Separate 3;Count 1;Join 3", "databases 0 and higher")]
    [InlineData("Spread 1;Whole 0", "slots 0-8191 of database 1, and databases 0,2 and higher|slots 8192-16383 of database 1")]
    [InlineData("Count 1;Split 2", "slots 0-8191 of database 0, and databases 1 and higher|slots 8192-16383 of database 0")]
    public void Wishes_lead_from_two_shards_to_the_described_keys(string wishes, string keys)
    {
        var map = wishes.Split(';').Select(wish => wish.Split(' '))
            .Aggregate(ShardMap.Initial(2), (before, wish) => After(before, Enum.Parse<MoveGoal>(wish[0]), int.Parse(wish[1])));
        Assert.Equal(keys, string.Join('|', map.Serving.Select(shard => map[shard].Keys)));
    }

    [Theory]
    [InlineData(MoveGoal.Count, 0, "1 to 1024 shards")]
    [InlineData(MoveGoal.Count, 1025, "1 to 1024 shards")]
    [InlineData(MoveGoal.Split, -1, "does not serve")]
    [InlineData(MoveGoal.Split, 0, "does not serve")]
    [InlineData(MoveGoal.Split, 2, "no range of hash slots")]
    [InlineData(MoveGoal.Separate, 16, "0 to 15")]
    [InlineData(MoveGoal.Spread, 1, "raise the number of shards first")]
    [InlineData((MoveGoal)99, 1, "does not support")]
    internal void An_impossible_wish_is_refused_with_its_cause(MoveGoal goal, int subject, string cause) =>
        Assert.Contains(cause, RangePlanner.Plan(After(ShardMap.Initial(1), MoveGoal.Separate, 1), 2, new(goal, subject)).Error);

    [Fact]
    public void Any_series_of_wishes_keeps_each_key_in_one_shard_and_is_met()
    {
        for (int seed = 0; seed < Loops.Of(100); seed++)
        {
            var random = new Random(seed);
            var map = ShardMap.Initial(random.Next(1, 6));
            for (int step = 0; step < 25; step++)
            {
                var goal = (MoveGoal)random.Next(1, 7);
                var wish = new MoveWish(goal, goal == MoveGoal.Split ? map.Serving[random.Next(map.Serving.Length)] : random.Next(7));
                int move = map.Moves + 1;
                var (error, ranges) = RangePlanner.Plan(map, move, wish);
                if (error.Length > 0) continue;
                Assert.True(IsPartition(ranges) && IsMet(wish, ranges), $"seed {seed}, step {step}: {wish}");
                var moving = map.WithMoveTo(ranges);
                map = random.Next(4) == 0 ? moving.WithMoveCancelled() : moving.Finished;
                Assert.Equal(ranges, RangePlanner.Plan(map, move, wish).Ranges);
                if (goal != MoveGoal.Split) Assert.Equal(ranges, RangePlanner.Plan(moving.Finished, move + 1, wish).Ranges);
            }
        }
    }

    private static bool IsPartition(KeyRange[] ranges) =>
        ranges.All(keys => keys == KeyRange.Of(keys.Whole, keys.Spread, keys.First, keys.Last) && (keys.Whole | keys.Spread) != 0)
        && ranges.Where(keys => keys.Spread != 0).DistinctBy(keys => keys.Spread).Count() <= 1
        && Enumerable.Range(0, Databases.Usual).All(database =>
            ranges.Where(keys => keys.Has(database)).Select(keys => keys.SlotsOf(database)).Order()
                .Aggregate(0, (next, slots) => slots.First == next ? slots.Last + 1 : -1) == HashSlot.Count);

    private static bool IsMet(MoveWish wish, KeyRange[] ranges) => wish.Goal switch
    {
        MoveGoal.Count => ranges.Count(keys => keys.Spread != 0) == (wish.Subject == 1 ? 0 : wish.Subject),
        MoveGoal.Split => ranges.Count(keys => keys.Spread != 0) >= 2,
        MoveGoal.Separate => ranges.Contains(KeyRange.Of(1 << wish.Subject, 0, 0, 0)),
        _ => ranges.Any(keys => keys.HasWhole(wish.Subject)) == (wish.Goal != MoveGoal.Spread),
    };

    private static ShardMap After(ShardMap map, MoveGoal goal, int subject)
    {
        var (error, ranges) = RangePlanner.Plan(map, map.Moves + 1, new(goal, subject));
        Assert.Empty(error);
        return map.WithMoveTo(ranges).Finished;
    }
}
