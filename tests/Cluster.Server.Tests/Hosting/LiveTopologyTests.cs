using Akka.Actor;
using Cluster.Actors;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Contracts;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Reports;
using Cluster.Storage.Time;
using Xunit;

namespace Cluster.Server.Tests.Hosting;

public sealed class LiveTopologyTests
{
    private readonly Guid[] _ids = [.. Enumerable.Range(0, 3).Select(_ => Guid.NewGuid()).Order()];
    private readonly LiveTopology _live = new();
    private readonly NodeContext _node;
    private TopologyContent _content;

    public LiveTopologyTests()
    {
        _content = TopologyContent.Initial(
            Guid.NewGuid(), 1, 3, _ids.Select((id, i) => new NodeEntry(id, $"n{i}", $"akka.tcp://c@h:{i + 1}", "", "", "")));
        _node = new NodeContext
        {
            Contact = null!, BootstrapStore = null!, Host = null!, OpenShards = null!, Time = TimeProvider.System,
            Clocks = new NodeClocks(new HybridClock(TimeProvider.System), process: 1),
            Membership = new MembershipSettings(), Shards = new OneShard(),
        };
        _node.Members.SetCount(1);
        _live.Attach(_node);
    }

    [Fact]
    public async Task A_caller_that_waited_for_a_newer_topology_gets_it()
    {
        Hear(_ids);
        long epoch = _live.Current.Epoch;
        var newer = _live.NewerThanAsync(epoch, CancellationToken.None);
        _content = _content with { Epoch = epoch + 1 };
        Hear(_ids);
        await newer.WaitAsync(TimeSpan.FromSeconds(10));
        Assert.Equal(epoch + 1, _live.Current.Epoch);
    }

    /// <summary>Without a majority the topology cannot record an unreachable node, which is when an operator most needs to know.</summary>
    [Fact]
    public void A_dead_node_is_shown_as_unreachable_and_leading_nothing_even_without_a_majority()
    {
        _node.Members.Take(new NodeReport(_ids[1], 1, 1, 0, 5,
            [new LedShard(ShardId.Meta, 1, true, [.. _ids], []), new LedShard(0, 1, true, [.. _ids], [])]), 1, (_, _) => { });
        Hear(_ids);
        var placement = _live.Current.Placement;
        Assert.Equal((0, 1, true), (placement.Leaderless, placement.Nodes[1].Leaders, placement.Nodes[1].IsHeard));
        Hear([_ids[0]]);
        placement = _live.Current.Placement;
        Assert.Equal((2, 0, false), (placement.Leaderless, placement.Nodes[1].Leaders, placement.Nodes[1].IsHeard));
        Assert.True(placement.Nodes[0].IsHeard);
    }

    private void Hear(Guid[] nodes) => _node.Topology = new TopologySnapshot(1, _content, [.. _ids.Select(_ => NodeStatus.Up)])
    {
        Levels = [.. _content.Nodes.Select(node => nodes.Contains(node.Id) ? FeatureRange.Unsaid : null)],
    };

    private sealed class OneShard : NodeShards
    {
        public override ShardDirectory Directory { get; } = new(1);

        public override ShardRouter Router { get; } = new(1, new ShardSettings(), TimeProvider.System);

        public override Props PropsOf(int shard, TopologyContent topology, IShardPeers peers) => throw new NotSupportedException();

        public override void Dispose()
        {
        }
    }
}
