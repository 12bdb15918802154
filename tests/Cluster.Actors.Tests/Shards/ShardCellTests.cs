using System.Runtime.CompilerServices;
using Cluster.Actors.Shards;
using Cluster.Storage.Integrity;
using Xunit;

namespace Cluster.Actors.Tests.Shards;

public sealed class ShardCellTests
{
    [Fact]
    public void The_cell_of_a_shard_that_is_gone_keeps_its_counts_but_neither_its_replica_nor_its_reports()
    {
        var cell = new ShardCell(0);
        var parts = Fill(cell);

        cell.Shrink();

        GC.Collect();
        Assert.All(parts, part => Assert.False(part.IsAlive));
        Assert.Equal((1, 3), (cell.Damage.Found, cell.Traffic.Hits));
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference[] Fill(ShardCell cell)
    {
        List<int> replica = [];
        (cell.Damage, cell.Report, cell.Slots) = (new DamageList(replica.Clear), cell.Report with { }, cell.Slots with { });
        cell.SetReplicas(new ReplicaStatus[3]);
        cell.Damage.CountFound();
        cell.Traffic.Count(hits: 3, misses: 0);
        return [new(replica), new(cell.Report), new(cell.Slots), new(cell.Replicas)];
    }
}
