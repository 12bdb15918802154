using Akka.Actor;
using Akka.Cluster;
using Cluster.Actors.Peers;
using Cluster.Actors.Topology;
using Cluster.Replication;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Contracts;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Cluster.Shards.Topology.Reports;
using Xunit;

namespace Cluster.Actors.Tests.Topology;

/// <summary>
/// From an event of Akka.Cluster through the topology actor and the meta shard to three replicas. The third node has the address of this
/// ActorSystem, so the events of its only member are about that node. No write times out.
/// </summary>
public sealed class MemberEventTests() : ShardTestKit("""
    akka.actor.provider = cluster
    akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
    akka.cluster.leader-actions-interval = 1h # a leaving member stays so
    akka.coordinated-shutdown.run-by-actor-system-terminate = off
    akka.loglevel = ERROR
    """), IAsyncLifetime
{
    private TestShards _meta = null!, _data = null!;
    private NodeContext _node = null!;
    private IActorRef _topology = null!;

    private Akka.Cluster.Cluster Gossip => Akka.Cluster.Cluster.Get(Sys);

    private TestShardNode Third => _data.Nodes[2];

    public async Task InitializeAsync()
    {
        _meta = new TestShards(Sys, nodes: 1, shard: ShardId.Meta);
        _data = new TestShards(Sys, nodes: 3, s => s with { WriteTimeout = TimeSpan.FromHours(1), BalanceLeadersAfter = TimeSpan.Zero });
        _meta.StartAll();
        _data.StartAll();
        await Gossip.JoinAsync(Gossip.SelfAddress).WaitAsync(Patience);
        await Until(() => Gossip.SelfMember.Status == MemberStatus.Up);
        var entries = _data.Nodes.Select((node, i) => new NodeEntry(
            node.Id, $"n{i}", $"{(node == Third ? Gossip.SelfAddress : Gossip.SelfAddress.WithSystem($"n{i}"))}", "", "", $"r{i}"));
        var content = TopologyContent.Initial(_data.ClusterId, 1, 3, entries) with
        {
            MetaVoters = [_meta.Nodes[0].Id],
        };
        _node = TopologyActorTests.ContextOf(content.Nodes[0]);
        (_node.Shards, _node.MetaShard) = (new MetaOnly(_meta.Nodes[0]), _meta.Nodes[0].Actor);
        _topology = Sys.ActorOf(TopologyActor.Props(_node, content, new NodePeers(_node.Time, _node.Links), TestActor, TestActor));
        await LeaderOf(_meta);
        await Until(() => _meta.Nodes[0].Store.CommittedTopology is not null);
    }

    public Task DisposeAsync()
    {
        _data.Dispose();
        _meta.Dispose();
        return Task.CompletedTask;
    }

    [Fact]
    public async Task A_leaving_member_raises_the_epoch_and_loses_its_leadership()
    {
        await MoveLeader(Third);
        Gossip.Leave(Gossip.SelfAddress);
        await UntilMarked(NodePresence.Leaving);
        Assert.Equal(2, _node.Topology!.Epoch);
        await Until(() => _data.Leader is { } leader && leader != Third);
    }

    [Theory]
    [Trait("Guarantee", "G15")]
    [InlineData("all", false)]
    [InlineData("ack-n 2", true)]
    [InlineData("regions 3", false)]
    public async Task A_member_that_is_gone_ends_the_waits_for_it_and_acknowledges_nothing(string policy, bool isRemoved)
    {
        await MoveLeader(_data.Nodes[0]);
        var client = _data.Nodes[0].Client();
        Assert.True(WritePolicy.TryParse(policy, out var parsed));
        client.Policy = parsed;
        await UntilHolds(async () => Assert.Equal("OK", await client.Set(0, "k", "1")));
        _data.Network.Isolate(Third.Id);
        var waiting = client.Set(0, "k", "2");
        await UntilHolds(async () => Assert.True(waiting.IsCompleted || await _data.Nodes[0].Client().Get(0, "k") == "2"));

        Sys.EventStream.Publish(isRemoved
            ? new ClusterEvent.MemberRemoved(Gossip.SelfMember.Copy(MemberStatus.Removed), MemberStatus.Down)
            : new ClusterEvent.UnreachableMember(Gossip.SelfMember));

        // After a pause of the machine, the region is missing before the write arrives.
        Assert.Matches("^(UNKNOWN|NOREPLICAS regions)", await waiting.WaitAsync(Patience));
        await UntilHolds(async () => Assert.StartsWith($"NOREPLICAS {policy} needs", await client.Set(0, "k", "3")));
        await _data.Nodes[0].Client().SetUntilAcknowledged(0, "quorum", "1");
    }

    [Fact]
    [Trait("Guarantee", "G8")]
    public async Task A_false_event_fails_no_write_and_the_return_raises_the_epoch_again()
    {
        await MoveLeader(_data.Nodes[0]);
        Sys.EventStream.Publish(new ClusterEvent.UnreachableMember(Gossip.SelfMember));
        await UntilMarked(NodePresence.Unreachable);
        var client = _data.Nodes[0].Client();
        client.Policy = WritePolicy.All;
        await UntilHolds(async () => Assert.Equal("OK", await client.Set(0, "k", "1")));

        long epoch = _node.Topology!.Epoch;
        _topology.Tell(new NodeReport(Third.Id, ProcessId: 1, epoch, After: 0, Version: 0, []));
        Sys.EventStream.Publish(new ClusterEvent.ReachableMember(Gossip.SelfMember));
        await UntilMarked(NodePresence.Up);
        Assert.True(_node.Topology.Epoch > epoch);
    }

    private Task UntilMarked(NodePresence presence) => Until(() => _node.Topology?.Content.MarkOf(Third.Id).Presence == presence);

    /// <summary>The test starts and stops the shard.</summary>
    private sealed class MetaOnly(TestShardNode node) : NodeShards
    {
        public override ShardDirectory Directory => node.Shards;

        public override ShardRouter Router => node.Router;

        public override Props PropsOf(int shard, TopologyContent topology, IShardPeers peers) => throw new NotSupportedException();

        public override void Dispose() => node.Dispose();
    }
}
