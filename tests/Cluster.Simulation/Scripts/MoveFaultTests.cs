using Cluster.Actors.Peers;
using Cluster.Actors.Shards;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Xunit;

namespace Cluster.Simulation.Scripts;

public sealed class MoveFaultTests
{
    private static readonly SimulationOptions WithMoves = Script.Defaults with { Moves = true };

    [Fact]
    public void A_failed_sync_at_a_new_shards_leader_does_not_cancel_the_move() => Script.Run(WithMoves, script =>
    {
        var (world, leader) = (script.World, BeginSplit(script, bytesPerSecond: 0));
        var sync = script.HoldNextSync(leader);
        var (isSent, isRefused) = (false, false);
        world.Network.Drops = packet =>
        {
            isSent |= packet.Kind == PeerItemKind.ForwardRequest && packet.Shard == leader.Shard.Index;
            isRefused |= packet.Body.AsSpan().IndexOf(ShardErrors.Failed) >= 0;
            return false;
        };
        // The driver's next part must be ahead of the notice of the failure in the mailbox.
        script.Until(() => isSent);
        leader.StalledUntil = world.Loop.Now + 20_000;
        world.Loop.After(10_000, sync);

        script.FailNextSync(leader.Node, leader.Local.Store.Log.Segments[^1].Path);

        script.Until(() => isRefused);
        AwaitFinish(script);
    });

    [Fact]
    public void A_driver_whose_replica_is_closed_does_not_keep_breaking_the_copy_of_the_next() => Script.Run(WithMoves, script =>
    {
        BeginSplit(script, bytesPerSecond: 3000);
        var (old, folder) = (script.Leader, SimulatedDisk.FolderOf(script.Shard));

        old.Node.Disk.BeforeOperation = operation =>
            old.Node.Disk.FailsNextSync = operation.Path.StartsWith(folder, StringComparison.Ordinal);
        script.SendWrite(old.Node, bytes: 8);

        script.Until(() => script.World.Coverage is { Drivers: 2, CopiesBroken: > 0 });
        Assert.Null(old.Core);
        AwaitFinish(script);
        Assert.Equal(1, script.World.Coverage.CopiesBroken);
    });

    [Fact]
    public void A_driver_whose_replica_was_removed_unnoticed_does_not_keep_breaking_the_copy_of_the_next() =>
        Script.Run(WithMoves, script =>
        {
            BeginSplit(script, bytesPerSecond: 3000);
            var (world, old) = (script.World, script.Leader);
            world.Network.SetApart(old.Node.Index);
            script.Until(() => world.Coverage.Drivers == 2 && !old.Core!.IsLeading);
            script.Order(CommandKind.RemoveVoter, old.Node);
            script.Until(() => !script.Shard.CommittedConfiguration.IsVoter(old.Node.Id));

            world.Network.Drops = static packet => packet.Kind == PeerItemKind.NotAMember;
            world.Network.Meet();

            script.Until(() => world.Coverage.CopiesBroken > 0);
            Assert.True(old.Core!.Configuration.IsVoter(old.Node.Id));
            Assert.True(world.Moves!.Layout.Map.IsMoving);
            AwaitFinish(script);
            Assert.Equal(1, world.Coverage.CopiesBroken);
        });

    /// <summary>Returns the leader of a child whose copy has begun. It is on another node than the driver.</summary>
    private static SimulatedReplica BeginSplit(Script script, int bytesPerSecond)
    {
        script.AddKeys(count: 60, bytes: 500);
        script.World.Moves!.Split(bytesPerSecond);
        var leader = script.World.Shards[1..].Select(script.LeaderOf).First(child => child.Node != script.Leader.Node);
        script.Until(() => script.World.Moves.Checker.IsFilling(leader.Shard.Id));
        return leader;
    }

    private static void AwaitFinish(Script script)
    {
        script.Until(() => !script.World.Moves!.Layout.Map.IsMoving);
        Assert.True(script.World.Coverage.MovesFinished == 1, "the move is cancelled");
    }
}
