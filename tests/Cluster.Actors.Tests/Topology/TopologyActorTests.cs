using Akka.Actor;
using Akka.TestKit.Xunit2;
using Cluster.Actors.Peers;
using Cluster.Actors.Topology;
using Cluster.Commands.Collections;
using Cluster.Shards.Clocks;
using Cluster.Shards.Topology.Reports;
using Cluster.Storage.Time;
using Xunit;

namespace Cluster.Actors.Tests.Topology;

public sealed class TopologyActorTests() : TestKit("""
    akka.actor.provider = cluster
    akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
    akka.test.single-expect-default = 20s
    """)
{
    [Fact]
    public async Task A_restarted_actor_keeps_the_newest_topology_and_republishes_it()
    {
        var first = TopologyContent.Initial(Guid.NewGuid(), 1, 3, [Entry(1)]);
        var grown = first.WithAnnounced(Entry(2))!;
        var node = ContextOf(first.Nodes[0]);
        var (gate, contact, shard) = (CreateTestProbe(), CreateTestProbe(), CreateTestProbe());
        var actor = Sys.ActorOf(TopologyActor.Props(node, first, new NodePeers(node.Time, node.Links), gate.Ref, contact.Ref));
        Assert.Single((await gate.ExpectMsgAsync<PeersChanged>()).Peers);
        actor.Tell(new TopologyKnown(grown));
        await gate.ExpectMsgAsync<PeersChanged>();
        await contact.ExpectMsgAsync<TopologyChanged>();
        await actor.Ask<NodeReport>(new NodeReportRequest(), TimeSpan.FromSeconds(20));
        Sys.EventStream.Subscribe(shard.Ref, typeof(TopologySnapshot));

        // The actor throws on this message, and its supervisor restarts it.
        actor.Tell(new TopologyKnown(null!));

        Assert.Equal(2, (await gate.ExpectMsgAsync<PeersChanged>()).Peers.Count);
        Assert.Same(grown, (await shard.ExpectMsgAsync<TopologySnapshot>()).Content);
        Assert.Same(grown, (await contact.ExpectMsgAsync<TopologyChanged>()).Content);
    }

    private static NodeEntry Entry(int number) => new(Guid.NewGuid(), $"n{number}", $"akka.tcp://c@127.0.0.1:{number}", "", "", "");

    /// <summary>Without shards the actor sends nothing to other nodes.</summary>
    internal static NodeContext ContextOf(NodeEntry self) => new()
    {
        Contact = new DiscoverySettings
        {
            Self = self, DataFolder = "", ProcessId = 1, StartedAt = 1, Seeds = [], Expect = 1, Shards = 1, Replicas = 3,
        },
        Clocks = new NodeClocks(new HybridClock(TimeProvider.System), 1),
        Time = TimeProvider.System,
        Membership = new MembershipSettings { DownAfter = TimeSpan.FromHours(1) }, // Silence alone marks no node.
        BootstrapStore = null!,
        Host = null!,
        OpenShards = null!,
    };
}
