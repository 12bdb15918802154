using Cluster.Actors.Peers;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.State;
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
            isSent |= packet.Kind is PeerItemKind.ForwardRequest or PeerItemKind.PlacedWrite && packet.Shard == leader.Shard.Index;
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
    public void A_pause_is_undone_if_its_driver_dies_and_the_next_driver_finishes_the_move() => Script.Run(WithMoves, script =>
    {
        BeginSplit(script, bytesPerSecond: 3000);
        var driver = script.Leader.Node;
        script.Until(() => script.World.Moves!.Checker.IsPaused(0));

        Script.Crash(driver, losesPower: true);

        script.Until(() => script.World.Coverage.PausesUndone > 0);
        script.Open(driver);
        AwaitFinish(script);
    });

    [Fact]
    public void The_next_driver_writes_only_the_keys_that_the_children_lack() =>
        Script.Run(WithMoves, script =>
        {
            BeginSplit(script, bytesPerSecond: 3000);
            var (world, driver) = (script.World, script.Leader.Node);
            script.Until(() => CopiedKeys() >= 30);
            Assert.InRange(CopiedKeys(), 30, 59);

            Script.Crash(driver, losesPower: true);

            AwaitFinish(script);
            Assert.True(world.Coverage is { Drivers: > 1, CopiesResumed: > 0 }, world.Coverage.ToString());
            Assert.Equal(60, CopiedKeys());
            script.Open(driver);

            int CopiedKeys()
            {
                int keys = 0;
                foreach (var child in world.Shards[1..])
                {
                    for (var record = child.Checker.Committed.Last; !record.Lsn.IsNone; record = record.Previous)
                        keys += record.Changes.Count;
                }

                return keys;
            }
        });

    [Fact]
    public void A_driver_whose_replica_is_closed_does_not_keep_breaking_the_copy_of_the_next() => Script.Run(WithMoves, script =>
    {
        BeginSplit(script, bytesPerSecond: 3000);
        var (old, folder) = (script.Leader, SimulatedDisk.FolderOf(script.Shard));

        old.Node.Disk.BeforeOperation = operation =>
            old.Node.Disk.FailsNextSync = operation.Path.StartsWith(folder, StringComparison.Ordinal);
        script.SendWrite(old.Node, bytes: 8);

        script.Until(() => script.World.Coverage is { Drivers: 2 });
        Assert.Null(old.Core);
        AwaitFinish(script);
        Assert.InRange(script.World.Coverage.CopiesBroken, 0, 1);
    });

    [Fact]
    public void A_driver_whose_replica_was_removed_unnoticed_does_not_keep_breaking_the_copy_of_the_next() =>
        Script.Run(WithMoves, script =>
        {
            BeginSplit(script, bytesPerSecond: 3000);
            var (world, old) = (script.World, script.Leader);
            world.Network.SetApart(old.Node.Index);
            script.Until(() => world.Coverage.Drivers == 2 && !old.Core!.IsLeading);
            script.Pass(2 * DrawnSettings.ElectionTimeoutMicros);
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

    [Fact]
    public void A_copy_of_ten_seconds_goes_on_while_its_parent_changes_its_leader_every_second() => Script.Run(WithMoves, script =>
    {
        BeginSplit(script, bytesPerSecond: 3000);
        for (int second = 0; second < 20 && script.World.Moves!.Layout.Map.IsMoving; second++)
        {
            script.Order(CommandKind.Transfer, script.Followers[second % 2].Node);
            script.Pass(1_000_000);
        }

        Assert.True(script.World.Coverage is { MovesFinished: 1, Drivers: > 5, CopiesBroken: 0 }, script.World.Coverage.ToString());
    });

    [Fact]
    public void A_parent_stays_while_a_voter_lacks_the_copy_and_a_recovery_there_fills_the_child() => Script.Run(WithMoves, script =>
    {
        var (world, leader) = (script.World, BeginSplit(script, bytesPerSecond: 0));
        var (child, slow) = (leader.Shard, script.Followers.First(replica => replica.Node != leader.Node).Node);
        world.Network.Drops = packet => packet.To == slow && packet.Body is not null && packet.Shard == child.Index;
        AwaitFinish(script);
        script.Pass(3_000_000);
        Assert.False(world.Moves!.Checker.IsReleased(0));

        // On a copy of its disk, where the parent has kept its majority.
        var environment = slow.Disk.Offline() with { Files = slow.Disk.Files.Fork() };
        var state = NodeStateFile.Open(SimulatedDisk.Folder, environment, slow.Id);
        var entries = world.Nodes.Select(static node => new NodeEntry(node.Id, $"n{node.Index}", NodeEntry.NoAddress, "", "", ""));
        var content = TopologyContent.Initial(slow.Lineage.ClusterId, 1, 3, entries) with { Layout = world.Moves.Layout };
        using (var partial = Open(child.Id)!)
        {
            Assert.True(partial.IsPartial(content));
            partial.BecomeSoleVoter(content.Placements[0], now: 0, content, Open);
        }

        using var filled = Open(child.Id)!;
        Assert.False(filled.IsPartial(content));
        Assert.Equal(script.LeaderOf(child).Local.Store.CountWithPending(0), PrivateState.StoreOf(filled).CountWithPending(0));
        world.Network.Drops = static _ => false;
        script.Until(() => world.Moves.Checker.IsReleased(0));

        OfflineReplica? Open(int shard) => OfflineReplica.Open(state, shard, SimulatedDisk.FolderOf(shard), environment);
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
