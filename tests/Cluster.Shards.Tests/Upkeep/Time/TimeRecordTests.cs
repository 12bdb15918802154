using Akka.Actor;
using Cluster.Shards.Tests.Support;
using Cluster.Shards.Upkeep.Time;
using Xunit;

namespace Cluster.Shards.Tests.Upkeep.Time;

[Trait("Tier", "2")]
public sealed class TimeRecordTests : ShardTestKit
{
    [Theory, InlineData(1), InlineData(3)]
    public async Task An_idle_shard_whose_archive_stores_rests_appends_nothing_and_stays_parked(int nodes)
    {
        using var shards = new TestShards(Sys, nodes, static settings => settings with
        {
            TimeRecordInterval = TimeSpan.FromMilliseconds(50), ParkAfter = TimeSpan.FromMilliseconds(50),
            ElectionTimeout = TimeSpan.FromSeconds(3),
        }, parking: true);
        shards.StartAll();
        foreach (var node in shards.Nodes) node.Cell.ArchivesRests = true;
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        await Until(() =>
            shards.Nodes.All(node => node.Cell.Parked) && shards.Leader is { } one && one.Cell.Rest?.Last == one.Store.LastLsn);
        var leader = shards.Leader!;
        var (first, parkings, sent) = (leader.Cell.Rest!, leader.Cell.Counters.Parkings, shards.Network.Sent);

        await Until(() => leader.Cell.Rest!.Through > first.Through + 2_000_000);

        Assert.All(shards.Nodes, node => Assert.Equal((true, first.Last), (node.Cell.Parked, node.Store.LastLsn)));
        Assert.Equal((parkings, sent), (leader.Cell.Counters.Parkings, shards.Network.Sent));
    }

    [Fact]
    public async Task A_parked_shard_proves_a_wanted_time_long_before_its_next_step_and_stays_parked()
    {
        using var shards = new TestShards(Sys, 3, static settings => settings with
        {
            TimeRecordInterval = TimeSpan.FromHours(1), ParkAfter = TimeSpan.FromMilliseconds(50),
            ElectionTimeout = TimeSpan.FromSeconds(3),
        }, parking: true);
        shards.StartAll();
        foreach (var node in shards.Nodes) node.Cell.ArchivesRests = true;
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        await Until(() => shards.Nodes.All(node => node.Cell.Parked) && shards.Leader is not null);
        var leader = shards.Leader!;
        var (last, parkings, wanted) = (leader.Store.LastLsn, leader.Cell.Counters.Parkings, leader.Store.Log.LastTimestamp + 1);

        await Until(() =>
        {
            leader.Actor!.Tell(new TimeProofWanted(wanted), ActorRefs.NoSender);
            return leader.Cell.Rest?.Through >= wanted;
        });

        Assert.Equal((true, parkings, last), (leader.Cell.Parked, leader.Cell.Counters.Parkings, leader.Store.LastLsn));
    }

    [Fact]
    public async Task A_parked_shard_commits_time_records_and_ends_old_segments()
    {
        using var shards = new TestShards(Sys, 3, static settings => settings with
        {
            TimeRecordInterval = TimeSpan.FromMilliseconds(200), SegmentAgeMax = TimeSpan.FromMilliseconds(500),
                ParkAfter = TimeSpan.FromMilliseconds(50),
        }, parking: true);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");

        // The shard parks between time records. They commit on every replica and end the segment that holds the write.
        await Until(() => shards.Leader is { Cell.Parked: true });
        long parked = shards.Nodes.Max(node => node.Cell.CommitLsn);
        await Until(() => shards.Nodes.All(node => node.Cell.CommitLsn > parked + 3) && shards.Leader is { Cell.Parked: true });
        await Until(() => shards.Leader is { } leader && leader.Store.Log.SegmentBegunAt is not null
            && Directory.GetFiles(leader.ShardFolder, "wal-*.seg").Length > 1);

        using var reader = shards.Nodes[0].Store.ReadCommitted(new Lsn(parked));

        // The leader also records the progress of the slots, on a schedule of its own.
        do Assert.True(reader.MoveNext());
        while (reader.Current.Kind == RecordKind.ReplicationSlots);
        Assert.Equal(RecordKind.Time, reader.Current.Kind);
        Assert.Equal("1", await shards.Nodes[1].Client().GetUntilAnswered(0, "a"));
    }
}
