using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Topology.Moves;
using Cluster.Simulation.World;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Simulation.Scale;

/// <summary>For the large size: `dotnet run -c Release --project tests/Cluster.Simulation -- --nodes 100 --shards 1000`.</summary>
public sealed class ScaleTests(ITestOutputHelper output)
{
    [Fact, Trait("Tier", "2")]
    public void Ten_nodes_settle_evenly_after_a_start_a_new_node_a_split_and_a_loss()
    {
        var results = ScaleRun.Measure(nodes: 10, shards: 100, output.WriteLine);

        Assert.Equal(["start", "idle", "added node", "split shard", "lost node"], results.Select(static result => result.Event));
        Assert.All(results, static result => Assert.InRange(result.Replicas.Max - result.Replicas.Min, 0, 1));
        Assert.All(results, static result => Assert.InRange(result.Leaders.Max - result.Leaders.Min, 0, 1));
        Assert.All(results, static result => Assert.InRange(result.LedSeconds, 0, 3));
        Assert.All(results[2..], static result => Assert.InRange(result.Epochs, 2, 20));

        // Idle shards send nothing of their own: a link has at most its four heartbeats a second.
        var idle = results[1];
        Assert.Equal((0, 0), (idle.Epochs, idle[TrafficKind.Topologies].Messages));
        Assert.InRange(idle[TrafficKind.Links].Messages / idle.Seconds, 10 * 9 * 2, 10 * 9 * 4);
    }

    [Fact]
    public void A_topology_keeps_the_map_of_a_move_in_a_control_message()
    {
        var node = new NodeEntry(SimulatedWorld.NodeId(0), "n0", "", "", "", "");
        var first = TopologyContent.Initial(SimulatedWorld.FirstLineage.ClusterId, 3, 1, [node]);
        var moving = MoveRules.Begin(first, 1, new MoveWish(MoveGoal.Count, 4), static _ => true).Changed!;
        using var network = new MeteredNetwork(new EventLoop());

        var received = ((TopologyCommitted)network.Measure(moving).Message).Content;

        Assert.Equal([0, 1, 2], received.Map.Serving.ToArray());
        Assert.Equal(moving.Encode(), received.Encode());
    }
}
