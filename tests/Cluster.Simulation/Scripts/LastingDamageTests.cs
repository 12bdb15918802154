using System.Buffers;
using System.Numerics;
using Cluster.Actors.Peers;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Simulation.Clients;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.Integrity;
using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Slots;
using Cluster.Storage.State;
using Xunit;

namespace Cluster.Simulation.Scripts;

/// <summary>Damage that no repair in place can mend.</summary>
public sealed class LastingDamageTests
{
    private static readonly SimulationOptions WithSpare = Script.Defaults with { Spares = 1 };

    [Fact]
    public void A_replica_whose_log_ends_in_zeros_after_a_crash_is_copied_from_its_leader() => Script.Run(script =>
    {
        var follower = script.Followers[0];
        WriteBatch(script, follower);
        script.AwaitStoredSync(follower);
        var known = StoredBatch.Of(follower, follower.Core!.Last);
        var later = WriteBatch(script, follower);
        Assert.True(Script.StoredSyncedLsn(follower) < follower.Core!.Flushed);
        Script.Crash(follower.Node, losesPower: true);
        known.Zero(script.World, through: later);

        script.Open(follower.Node);

        Assert.Equal(1, script.World.Coverage.DamagedFoldersGivenUp);
    });

    [Fact]
    public void A_replica_recovers_although_its_records_do_not_fill_the_length_in_a_damaged_batch_header() => Script.Run(script =>
    {
        const int LengthOffset = 8;
        var follower = script.Followers[0];
        var (node, batch) = (follower.Node, WriteBatch(script, follower));
        WriteBatch(script, follower);
        script.AwaitStoredSync(follower);
        var later = StoredBatch.Of(follower, follower.Core!.Last);
        Script.Crash(node, losesPower: true);
        int bit = BitOperations.TrailingZeroCount(~batch.Length);
        node.Disk.Files.FlipBit(batch.Segment.Path, (batch.Start + LengthOffset) * 8L + bit);
        batch.Zero(script.World, through: later);

        node.Start();

        script.Until(() => node.Find(script.Shard)!.Local.Damage.Ranges.Any(range => range.Bytes == batch.Length + (1 << bit)));
        script.Until(() => script.World.Coverage is { RepairAnswers: > 0, DamagedFoldersGivenUp: 1 });
    });

    [Fact]
    public void A_follower_that_needs_records_from_its_leaders_damaged_segment_needs_no_resync() => Script.Run(script =>
    {
        var (leader, behind) = (script.Leader, script.Followers[0].Node);
        var range = LoseSegment(script, leader, retain: behind.Crash);

        script.Open(behind);

        Assert.InRange(behind.Find(script.Shard)!.Core!.Last.Next.Value, range.Extent.First.Value, range.Extent.Last.Value);
        script.Converge();
        Assert.Same(leader, script.Leader);
        Assert.Equal(0, script.World.Coverage.SnapshotsInstalled);
    });

    [Fact]
    public void A_new_replica_gets_a_snapshot_while_a_slot_needs_the_leaders_damaged_segment() => Script.Run(WithSpare, script =>
    {
        var leader = script.Leader;
        var range = LoseSegment(script, leader, retain: () => CreateSlot(script));

        script.Order(CommandKind.AddVoter, script.World.Nodes[^1]);

        script.Until(() => script.World.Coverage.SnapshotsBegun > 0);
        Assert.Same(leader, script.Leader);
        script.Until(() => script.World.Coverage.SnapshotsInstalled == 1);
        Assert.False(range.IsOver);
        script.Converge();
        AssertServesSlot(script, script.World.Nodes[^1].Find(script.Shard)!);
        script.Ask(new DropSlot(SlotHolder.Name));
    });

    [Fact]
    public void A_snapshot_that_cannot_be_read_is_asked_for_again_only_after_a_pause() => Script.Run(WithSpare, script =>
    {
        script.World.Network.Drops = static packet => packet.Kind == PeerItemKind.Repair;
        LoseSegment(script, script.Leader, retain: () => CreateSlot(script));
        script.Order(CommandKind.AddVoter, script.World.Nodes[^1]);
        script.Until(() => script.World.Coverage.SnapshotsBegun > 0);

        script.Pass(10 * (long)BackOff.First.TotalMicroseconds);

        Assert.InRange(script.World.Coverage.SnapshotsBegun, 2, 11);
        script.World.Network.Drops = null;
        script.Until(() => script.World.Coverage.SnapshotsInstalled == 1);
        script.Ask(new DropSlot(SlotHolder.Name));
    });

    [Fact]
    public void A_replica_that_cannot_repair_a_segment_serves_a_slot_with_the_records_of_the_others() => Script.Run(script =>
    {
        var follower = script.Followers[0];
        var range = LoseSegment(script, follower, retain: () => CreateSlot(script));

        script.Pass(30_000_000);

        AssertServesSlot(script, follower);
        Assert.False(range.IsOver);
        script.Ask(new DropSlot(SlotHolder.Name));
        script.Until(() => range.IsOver);
    });

    [Fact]
    public void The_snapshot_for_a_removed_replica_does_not_keep_a_damaged_segment() => Script.Run(WithSpare, script =>
    {
        var (leader, added) = (script.Leader, script.World.Nodes[^1]);
        var cell = leader.Process.CellOf(script.Shard);
        script.World.Network.Drops = static packet => packet.Kind == PeerItemKind.SnapshotAnswer;
        var range = LoseSegment(script, leader, retain: () =>
        {
            script.Order(CommandKind.AddVoter, added);
            script.Until(() => cell.SnapshotsSent == 1);
            // Another request would meet the damage, and so end the snapshot.
            added.Crash();
        });
        Assert.Equal(1, cell.SnapshotsSent);

        script.Order(CommandKind.RemoveVoter, added);

        script.Until(() => !leader.Node.Disk.Files.FileExists(range.File.Path));
    });

    [Fact]
    public void A_replica_that_must_truncate_its_log_behind_a_damaged_batch_comes_back() => Script.Run(script =>
    {
        var (world, old) = (script.World, script.Leader);
        script.Write();
        script.Converge();
        world.Network.Drops = packet => packet.From == old.Node || packet.To == old.Node;
        var before = old.Core!.Last;
        // These records never commit, and seal the segment, which an opening then does not read.
        for (int i = 0; i < 50; i++)
            script.SendWrite(old.Node, bytes: 3000, world.Clients.NewKey(0, KeyWorkload.Register));
        script.Until(() => script.Shard.Leader is { Core.CanAppend: true } next && next != old && old.Core!.Flushed > before);
        StoredBatch.Of(old, before).Zero(world);
        world.Network.Drops = packet => packet.Kind == PeerItemKind.Repair && old.Core is not null;

        script.Until(() => PrivateState.IsLost(old.Host));
        script.Converge();
    });

    [Fact]
    public void A_replica_with_an_unreadable_sector_in_its_manifest_is_copied_from_its_leader() => Script.Run(script =>
    {
        script.ReleaseLog(script.Replicas);
        var node = script.Followers[0].Node;
        Script.Crash(node, losesPower: false);
        node.Disk.Files.BadSector = ($"{SimulatedDisk.FolderOf(script.Shard)}/{ShardManifestFile.FileName}", 0);

        node.Start();

        script.Pass(10_000_000);
        Assert.Equal(0, script.World.Coverage.DamagedFoldersGivenUp);
        script.Until(() => script.World.Coverage.DamagedFoldersGivenUp == 1);
        node.Disk.Files.BadSector = null; // It stays with the old folder.
        script.Converge();
    });

    [Fact]
    public void Records_that_an_older_build_sends_without_a_digest_do_not_count_as_lost() => Script.Run(script =>
    {
        var leader = script.Leader;
        script.World.Network.Drops = packet =>
        {
            if (packet.Kind != PeerItemKind.Repair || PeerItem.Read(packet.Kind, packet.Body!) is not RepairReply { Answer: var answer })
                return false;
            var older = new ArrayBufferWriter<byte>();
            foreach (var copy in Copy.ReadAll(answer.Copies).Where(static copy => copy.Lsn.Value >= 0))
                copy.AddTo(older);
            leader.Post(new ShardInbound(packet.From.Id, new RepairReply(answer with { Copies = older.WrittenMemory })));
            return true;
        };
        var range = LoseSegment(script, leader, retain: () => CreateSlot(script));

        script.Pass(10_000_000);

        Assert.False(range.EndsLog);
        script.World.Network.Drops = null;
        script.Until(() => range.EndsLog);
        AssertServesSlot(script, leader);
        script.Ask(new DropSlot(SlotHolder.Name));
    });

    [Fact]
    public void Records_that_were_given_up_serve_a_lagging_replica_again_once_no_damage_is_left() => Script.Run(script =>
    {
        var (leader, behind) = (script.Leader, script.Followers[0].Node);
        behind.Crash();
        // As after a read of a lost record for another replica.
        leader.Core!.Released(script.Write(times: 3));
        script.Pass(2_000_000);

        script.Open(behind);

        script.Converge();
        Assert.Equal(0, script.World.Coverage.SnapshotsBegun);
    });

    [Fact]
    public void A_majority_that_does_not_open_stops_the_shard_and_keeps_its_folders() => Script.Run(script =>
    {
        const long Bit = 30 * 8;
        script.ReleaseLog(script.Replicas);
        var nodes = Array.ConvertAll(script.Followers, static follower => follower.Node);
        string manifest = $"{SimulatedDisk.FolderOf(script.Shard)}/{ShardManifestFile.FileName}";
        Array.ForEach(nodes, static node => Script.Crash(node, losesPower: false));
        script.Until(() => script.Replicas.All(static replica => !replica.Core!.IsLeading));
        foreach (var node in nodes)
        {
            script.World.Faults.Damage.Note(script.Shard, node, manifest, Lsn.None, Lsn.None);
            node.Disk.Files.FlipBit(manifest, Bit);
            node.Start();
        }

        script.Pass(30_000_000);

        Assert.DoesNotContain(script.Replicas, static replica => replica.Core!.IsLeading);
        Assert.All(nodes, node => Assert.Equal(ShardState.Fenced, node.Process!.CellOf(script.Shard).State));
        foreach (var node in nodes)
        {
            Script.Crash(node, losesPower: false);
            node.Disk.Files.FlipBit(manifest, Bit);
            node.Start();
        }

        script.Converge();
    });

    private static void AssertServesSlot(Script script, SimulatedReplica replica)
    {
        var store = replica.Local.Store;
        for (var (after, end) = (store.ReplicationSlots.Committed.Find(SlotHolder.Name)!.Restart - 1, store.CommitLsn); after < end;)
        {
            CommittedRecords? reply = null;
            replica.Ask(new ReadRecords(after, 4096), answer => reply = (CommittedRecords)answer);
            script.Until(() => reply is not null);
            using var records = reply!;
            Assert.Equal(ReadVerdict.Done, records.Verdict);
            after = records.Last;
        }
    }

    private static void CreateSlot(Script script) => script.Ask(new CreateSlot(SlotHolder.Name, ReplicationSlotKind.Archiver, Lsn.None));

    private static StoredBatch WriteBatch(Script script, SimulatedReplica replica)
    {
        var record = script.Write();
        script.Until(() => replica.Core!.Flushed >= record);
        return StoredBatch.Of(replica, record);
    }

    /// <summary>Zeroes a segment whose first records the other replicas have released, and waits until its repair has failed.</summary>
    /// <param name="retain">Makes something need the later records of that segment, which the others still have.</param>
    private static DamagedRange LoseSegment(Script script, SimulatedReplica victim, Action retain)
    {
        script.ReleaseLog(script.Replicas);
        var released = script.ReleaseLog(Array.FindAll(script.Replicas, other => other != victim));
        retain();
        var needed = script.Write();
        // The log's buffer must not have them either.
        script.Write(times: 50, bytes: 3000);
        var (first, last) = (StoredBatch.Of(victim, released), StoredBatch.Of(victim, needed));
        Assert.Same(first.Segment, last.Segment);
        first.Zero(script.World, through: last);
        script.Until(() => victim.Local.Damage.Ranges is [{ IsDispensable: true }]);
        return victim.Local.Damage.Ranges[0];
    }
}
