using Akka.Actor;
using Cluster.Shards.Execution.Blocking;
using Cluster.Shards.Replica;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Integrity.Mending;
using Xunit;

namespace Cluster.Shards.Tests.Replica.Parking;

public sealed class ParkedShardTests : ShardTestKit
{
    [Fact]
    public async Task A_parked_shard_sends_no_messages()
    {
        using var shards = Idle(out var parking);
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        // Late heartbeats on a busy machine unpark the replicas. One quiet period is enough.
        await UntilHolds(
            async () =>
            {
                await AllParked(shards);
                long sent = shards.Network.Sent, rounds = parking.Rounds;
                await Until(() => parking.Rounds >= rounds + 10);
                Assert.Equal(0, shards.Network.Sent - sent);
            });
    }

    [Fact]
    public async Task A_parked_shard_takes_writes_and_serves_reads_at_once_through_any_node()
    {
        using var shards = Idle(out _);
        for (int i = 0; i < 3; i++)
        {
            await shards.Nodes[i].Client().SetUntilAcknowledged(0, "a", $"{i}");
            await AllParked(shards);
            Assert.Equal($"{i}", await shards.Nodes[(i + 1) % 3].Client().GetUntilAnswered(0, "a"));
            await AllParked(shards);
        }
    }

    [Fact]
    public async Task A_status_that_reaches_a_parked_leader_is_shown()
    {
        using var shards = Idle(out _);
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        await AllParked(shards);
        var leader = await LeaderOf(shards);
        var follower = shards.Nodes.First(node => node != leader).Id;

        await UntilHolds(() =>
        {
            leader.Actor!.Tell(new ShardInbound(follower, new ReplicaStatusMessage(ShardState.Stopping, 1, 1, 0, 0)), null);
            Assert.Contains(leader.Cell.Replicas, replica => replica.State == ShardState.Stopping);
        });
    }

    [Fact]
    public async Task A_parked_shard_replaces_an_unreachable_leader()
    {
        using var shards = Idle(out _);
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        await AllParked(shards);
        var leader = await LeaderOf(shards);
        shards.Network.Isolate(leader.Id);
        await UntilHolds(() => Assert.Contains(shards.Nodes, n => n != leader && n.Cell.State == ShardState.Leading));
        var other = shards.Nodes.First(n => n != leader);
        await other.Client().SetUntilAcknowledged(0, "a", "2");

        // The old leader was parked during the election. It must notice and must not serve old data.
        await UntilHolds(() => Assert.NotEqual(ShardState.Leading, leader.Cell.State));
        shards.Network.Reconnect(leader.Id);
        Assert.Equal("2", await leader.Client().GetUntilAnswered(0, "a"));
        await AllParked(shards);
    }

    /// <summary>The notice ends the vouching, so it must also unpark the replica. Nothing else would wake it.</summary>
    [Fact]
    public async Task A_late_notice_of_a_former_leader_does_not_prevent_a_parked_shards_failover()
    {
        using var shards = Idle(out _);
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        await AllParked(shards);
        var leader = await LeaderOf(shards);
        shards.Network.Isolate(leader.Id);
        var late = new ShardInbound(leader.Id, new LeaderNotice { Term = Term.None, SentAt = 1 });
        foreach (var node in shards.Nodes.Where(n => n != leader)) node.Actor!.Tell(late, ActorRefs.NoSender);
        await UntilHolds(() => Assert.Contains(shards.Nodes, n => n != leader && n.Cell.State == ShardState.Leading));
    }

    [Theory, Trait("Tier", "2"), InlineData(true), InlineData(false)]
    public async Task A_message_about_repairs_or_waiters_does_not_prevent_a_parked_shards_failover(bool isRepair)
    {
        using var shards = Idle(out var parking);
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        await AllParked(shards);
        var leader = await LeaderOf(shards);
        shards.Network.Isolate(leader.Id);
        var query = new RepairQuery(RepairQueryKind.Records, Lsn.First, Lsn.First, BytesMax: 1024);
        foreach (var node in shards.Nodes.Where(n => n != leader))
        {
            parking.Of(node.Id).Disturb(0);
            node.Actor!.Tell(new ShardInbound(leader.Id, isRepair ? new RepairRequest(query) : new WaitersWoken([])), ActorRefs.NoSender);
        }

        await UntilHolds(() => Assert.Contains(shards.Nodes, n => n != leader && n.Cell.State == ShardState.Leading));
    }

    [Fact]
    public async Task A_parked_shard_with_a_follower_that_is_killed_continues_and_parks_again_when_it_is_back()
    {
        using var shards = Idle(out _);
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        await AllParked(shards);
        var leader = await LeaderOf(shards);
        var follower = shards.Nodes.First(n => n != leader);
        await follower.Kill();
        await leader.Client().SetUntilAcknowledged(0, "a", "2");
        follower.Start();
        await AllParked(shards);
        Assert.Equal("2", await follower.Client().GetUntilAnswered(0, "a"));
    }

    private TestShards Idle(out MemoryParking parking)
    {
        var shards = new TestShards(Sys, nodes: 3, settings: s => s with { ParkAfter = TimeSpan.FromMilliseconds(100) }, parking: true);
        parking = shards.Parking!;
        shards.StartAll();
        return shards;
    }

    private Task AllParked(TestShards shards) => UntilHolds(() => Assert.All(shards.Nodes, node => Assert.True(node.Cell.Parked)));
}
