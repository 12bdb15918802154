using System.Runtime.CompilerServices;
using Cluster.Commands.Placement;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Reports;
using Xunit;

namespace Cluster.Shards.Tests.Status;

/// <summary>Shard 2 has joined shards 0 and 1, which are gone.</summary>
public sealed class GoneShardTests : IBatchOwner
{
    private static readonly ShardMap Joined = ShardMap.Initial(2).WithMoveTo([KeyRange.All]).Finished.Without(0).Without(1);

    private readonly ShardDirectory _directory = new(2);
    private readonly ShardRouter _router = new(2, new ShardSettings(), TimeProvider.System);
    private readonly ShardMembersMap _members = new();

    [Fact]
    public void A_node_keeps_no_cell_queue_or_members_of_a_shard_that_is_gone()
    {
        var parts = PartsOf(0);

        Drop();

        GC.Collect();
        Assert.All(parts, part => Assert.False(part.IsAlive));
        Assert.Same(_directory[0], _directory[1]);
    }

    [Fact]
    public void The_totals_of_a_node_count_each_shard_that_is_gone_once()
    {
        foreach (var cell in (ShardCell[])[_directory[ShardId.Meta], _directory[0], _directory[1]])
        {
            cell.CommitLsn = 5;
            cell.Traffic.Count(hits: 3, misses: 0);
            cell.Damage.CountFound();
            cell.Counters.Elected();
            cell.Resyncs.Received(7);
        }

        Drop();
        Drop();
        _directory[2].CommitLsn = 1;

        Assert.Equal(11, _directory.Counted.Sum(cell => cell.CommitLsn));
        Assert.Equal(6, _directory.Counted.Sum(cell => cell.Traffic.Hits));
        Assert.Equal(2, _directory.Counted.Sum(cell => cell.Damage.Found));
        Assert.Equal(2, _directory.Counted.Sum(cell => cell.Counters.Elections));
        Assert.Equal(14, _directory.Counted.Sum(cell => cell.Resyncs.BytesReceived));
    }

    [Fact]
    public void A_node_remembers_that_it_has_led_a_shard_that_is_gone_so_that_scans_by_an_old_map_reach_its_keys()
    {
        (_directory[1].State, _directory[1].Keys) = (ShardState.Leading, 5);
        _directory[1].State = ShardState.Stopping;
        long until = _directory[1].LedUntil;

        Drop();
        Drop();

        Assert.Equal([(long.MinValue, false), (until, true)], [_directory.LedOf(0), _directory.LedOf(1)]);
    }

    [Fact]
    public void A_late_command_for_a_shard_that_is_gone_is_refused_in_its_name()
    {
        Drop();
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Get, "key"u8);
        batch.Owner = this;

        Assert.False(_router.QueueOf(1).Submit(batch));
        Assert.Equal(1, batch.Shard);
    }

    void IBatchOwner.Completed(CommandBatch batch) => Assert.Fail("no shard has taken it");

    private void Drop()
    {
        _directory.Adopt(Joined);
        _router.Adopt(Joined);
        _members.Follow(Joined);
        foreach (int shard in (int[])[0, 1])
        {
            _router.Forget(shard);
            _directory.Forget(shard);
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference[] PartsOf(int shard)
    {
        var node = Guid.NewGuid();
        _members.Take(new NodeReport(node, 1, 1, After: 0, Version: 1, [new LedShard(shard, 1, true, [node], [])]), 1, (_, _) => { });
        return [new(_directory[shard]), new(_router.QueueOf(shard)), new(_members[shard])];
    }
}
