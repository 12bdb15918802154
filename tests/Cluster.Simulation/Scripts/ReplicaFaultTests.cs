using Cluster.Actors.Peers;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Status;
using Cluster.Simulation.Checks;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.State;
using Xunit;

namespace Cluster.Simulation.Scripts;

public sealed class ReplicaFaultTests
{
    [Fact]
    public void A_follower_that_parks_right_after_a_restart_is_in_service() =>
        Script.Run(Script.Defaults with { Parks = true, DamagesFiles = false }, script =>
        {
            var node = script.Followers[0].Node;
            for (int restart = 0; restart < 4; restart++)
            {
                script.Pass(2_000_000);
                Script.Crash(node, losesPower: false);
                script.Open(node);

                script.Until(() => node.Find(script.Shard)!.Core!.Parked);
                Assert.NotEqual(ShardState.CatchingUp, node.Process!.CellOf(script.Shard).State);
            }
        });

    [Fact]
    public void A_resync_goes_on_after_its_receiver_restarts_with_an_earlier_clock() =>
        Script.Run(Script.Defaults with { Spares = 1 }, script =>
        {
            var (world, receiver) = (script.World, script.World.Nodes[^1]);
            script.ReleaseLog(script.Replicas);
            var (stream, isAhead) = (0L, true);
            world.Network.Drops = packet =>
            {
                if (packet.Kind == PeerItemKind.SnapshotRequest)
                    stream = ((SnapshotRequest)PeerItem.Read(packet.Kind, packet.Body!)).Stream;
                // Without the readings of the others, it does not learn that its clock is wrong.
                return isAhead && packet.To == receiver && (packet.Reading is not null || packet.Kind == PeerItemKind.SnapshotAnswer);
            };
            RestartWithClock(offset: 3_600_000_000);
            script.Order(CommandKind.AddVoter, receiver);
            script.Until(() => world.Coverage.SnapshotsBegun == 1);
            (long first, isAhead) = (stream, false);

            RestartWithClock(offset: 0);

            script.Until(() => stream < first);
            script.Until(() => world.Coverage.SnapshotsInstalled == 1);

            void RestartWithClock(long offset)
            {
                Script.Crash(receiver, losesPower: true);
                receiver.Clock.JumpTo(offset);
                world.Clocks.Jumped();
                receiver.Start();
            }
        });

    [Fact]
    public void A_vote_outlasts_two_failed_saves_and_the_saves_of_another_shard() =>
        Script.Run(Script.Defaults with { Shards = 2 }, script =>
        {
            var (world, shard, other) = (script.World, script.Shard, script.World.Shards[1]);
            var voter = world.Nodes.First(node => node != shard.Leader!.Node && node != other.Leader!.Node);
            Transfer(shard);
            script.Until(() => shard.Checker.Elections == 2 && shard.HasConverged);
            var voted = voter.SavedState(shard)!.Value;
            Assert.NotNull(voted.VotedFor);

            Transfer(shard);
            for (int failures = 0; failures < 2; failures++)
            {
                script.Until(() => voter.Find(shard)!.Core?.Term > voted.Term);
                script.FailNextSync(voter, $"{SimulatedDisk.Folder}/{NodeStateFile.FileName}");
                script.Until(() => voter.Find(shard)!.Core is null);
                var before = voter.SavedState(other);
                Transfer(other);
                script.Until(() => voter.SavedState(other) != before);
                Assert.Equal(voted, voter.SavedState(shard));
            }

            Script.Crash(voter, losesPower: true);
            Assert.Equal(voted, voter.SavedState(shard));

            void Transfer(ShardGroup group)
            {
                var leader = script.LeaderOf(group);
                world.Faults.Order(leader, CommandKind.Transfer, world.Nodes.Single(node => node != voter && node != leader.Node).Id);
            }
        });

    [Fact]
    public void A_rest_holds_that_a_leader_publishes_just_before_its_storage_fails() =>
        Script.Run(Script.Defaults with { Rests = true, Spares = 1 }, script =>
        {
            var (world, leader) = (script.World, script.Leader);
            var (cell, clock) = (leader.Process.CellOf(script.Shard), leader.Node.Clock);
            script.Until(() => cell.Rest is not null);
            world.Settings.Slots.Current = world.Settings.Slots.Current with { RecordMicros = 60_000_000 };
            script.SendWrite(leader.Node, bytes: 8);
            var sync = script.HoldNextSync(leader);
            // A rest lags by twice the skew. Its time is read after one echo of a majority, and the next echo proves it.
            script.Pass(2 * ClockChecker.SkewMaxMicros);
            for (int echoes = 0; echoes < 2; echoes++)
            {
                long now = clock.Now;
                script.Until(() => leader.Core!.LedAt(clock.Now) > now);
            }

            // One tick publishes that rest, and then appends a new configuration to the failed log.
            leader.StalledUntil = world.Loop.Now + (long)world.Settings.Shards.TimeRecordInterval.TotalMicroseconds * 2 / 3;
            leader.Post(new ShardPlacement([.. world.Nodes.Select(static node => node.Id)], world.Regions));
            leader.Post(LateTick.Instance);
            world.Loop.After(0, sync);
            script.FailNextSync(leader.Node, leader.Local.Store.Log.Segments[^1].Path);
            script.Until(() => leader.Core is null);

            Assert.Equal(1, script.Shard.Checker.Rests.PublishedWhileClosing);
            script.Write();
            Assert.True(script.Shard.Checker.Committed[cell.Rest!.Last.Next].Timestamp > cell.Rest.Through);
        });

    [Fact]
    public void A_lossy_link_to_a_leader_that_commits_slowly_causes_no_flood_of_forwards() => Script.Run(script =>
    {
        const int Batches = 20;
        var (world, forwards) = (script.World, 0);
        foreach (var node in world.Nodes)
            node.Disk.HangsUntil = world.Loop.Now + 1_000_000;
        // Each stream has a gap, and the next one repeats every batch.
        world.Network.Drops = packet => packet.Kind is PeerItemKind.ForwardRequest or PeerItemKind.PlacedWrite && ++forwards % 7 == 0;

        for (int i = 0; i < Batches; i++)
            script.SendWrite(script.Followers[0].Node, bytes: 8);
        script.Pass(1_000_000);

        Assert.InRange(forwards / Batches, 10, 50);
    });
}
