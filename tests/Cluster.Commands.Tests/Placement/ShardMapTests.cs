using Cluster.Commands.Placement;
using Xunit;

namespace Cluster.Commands.Tests.Placement;

public sealed class ShardMapTests
{
    [Fact]
    public void A_new_cluster_places_keys_as_clusters_without_a_map_did()
    {
        foreach (int shards in new[] { 1, 3, 7, 256 })
        {
            var map = ShardMap.Initial(shards);
            for (int slot = 0; slot < HashSlot.Count; slot++) Assert.Equal(HashSlot.ToShard(slot, shards), map.ShardOf(0, slot));
            Assert.Equal(0, map.OnlyShardOf(15));
        }
    }

    [Fact]
    public void After_any_finished_and_cancelled_moves_each_slot_has_one_serving_shard()
    {
        var (random, map) = (new Random(1), ShardMap.Initial(2));
        for (int moves = 0; moves < 40; moves++)
        {
            int shards = random.Next(1, 9);
            var planned = map.WithMoveTo([.. Enumerable.Range(0, shards).Select(shard => KeyRange.Initial(shard, shards))]);
            Assert.Equal<int>(map.Serving, planned.Serving);
            Assert.All(planned.Children, child => Assert.Subset(planned.Parents.ToHashSet(), planned.ParentsOf(child).ToHashSet()));

            map = random.Next(3) == 0 ? planned.WithMoveCancelled() : planned.Finished;

            for (int slot = 0; slot < HashSlot.Count; slot += 37)
                Assert.Equal(map.ShardOf(0, slot), Assert.Single(map.Serving, shard => map[shard].Keys.Owns(0, slot)));
        }
    }
}
