using Cluster.Actors.Peers;
using Xunit;

namespace Cluster.Simulation.Scripts;

public sealed class PlacementTests
{
    [Fact]
    public void A_reader_placed_during_a_failing_transfer_is_added_soon() => Script.Run(Script.Defaults with { Spares = 1 }, script =>
    {
        var (world, leader) = (script.World, script.Leader);
        Guid[] followers = Array.ConvertAll(script.Followers, static follower => follower.Node.Id);
        var reader = world.Nodes.Single(node => !leader.Core!.Configuration.IsVoter(node.Id)).Id;
        world.Network.Drops = static packet => packet.Kind == PeerItemKind.TimeoutNow;
        leader.Post(new ShardPlacement([leader.Node.Id, .. followers], world.Regions));
        var balanced = new ShardPlacement([.. followers, leader.Node.Id], world.Regions);
        leader.Post(balanced);
        script.Until(() => leader.Core!.IsTransferring);

        leader.Post(balanced with { Readers = [reader] });
        script.Until(() => world.Coverage.TransfersFailed > 0);
        script.Pass(3_000_000);
        Assert.True(leader.Core!.Configuration.IsReader(reader));
        world.Network.Drops = null;
    });
}
