using Cluster.ObjectStores.Age;
using Cluster.Sqlite.Restore;
using Xunit;

namespace Cluster.Sqlite.Tests;

/// <summary>Requests and bytes follow the change, and the savings lose nothing.</summary>
[Trait("Tier", "2")]
public class ReplicationCostTests : ReplicatorTestBase
{
    [Fact]
    public async Task Without_an_identity_a_sync_lists_one_name_and_maintenance_none_before_the_snapshot()
    {
        var target = new ReplicaOptions { Path = Replica, AgeRecipients = [AgeIdentity.Generate().Recipient.ToString()] };
        await using var store = new MeteredStore(ReplicaStore.Open(target));
        await using var replicator = await SqliteReplicator.StartAsync(Database.Path, store, Manual);
        await WriteAsync(replicator, 20);
        await replicator.MaintainAsync();
        store.Reset();
        await WriteAsync(replicator, 3);
        Assert.Equal((3, 3), (store.Lists, store.Names));
        Time.Advance(TimeSpan.FromHours(1));
        await replicator.MaintainAsync();
        Assert.Equal((6, 9), (store.Lists, store.Names));
    }

    [Fact]
    public async Task A_database_without_writes_is_not_listed_while_level_0_ages()
    {
        await using var store = new MeteredStore(ReplicaStore.Open(Replica));
        await using var replicator = await SqliteReplicator.StartAsync(Database.Path, store, Manual);
        await replicator.SyncAsync();
        for (int i = 0; i < 60; i++, Time.Advance(TimeSpan.FromSeconds(15))) await replicator.MaintainAsync();
        Assert.InRange(store.Lists, 10, 30);
    }

    [Fact]
    public async Task Level_0_does_not_expire_behind_a_remembered_file_that_is_lost()
    {
        await using var replicator = await StartAsync(Manual with { Level0Retention = TimeSpan.FromSeconds(1) });
        await replicator.SnapshotAsync();
        await WriteAsync(replicator, 4);
        await replicator.CompactAsync(1);
        Directory.Delete(Path.Join(Replica, "ltx", "1"), recursive: true);
        await replicator.EnforceRetentionAsync();
        await AssertRestoresAsync();
    }

    [Theory]
    [InlineData(false, 1, 3)]
    [InlineData(false, 60, 31)]
    [InlineData(true, 1, 31)]
    public async Task A_long_sync_interval_defers_captures_unless_the_WAL_grows_or_a_monitor_interval_is_set(bool isSet, int rows, int all)
    {
        var options = Manual with { SyncInterval = TimeSpan.FromSeconds(15), CheckpointPages = 60 };
        await using var replicator = await StartAsync(isSet ? options with { MonitorInterval = TimeSpan.FromSeconds(1) } : options);
        await replicator.SyncAsync();
        for (int second = 0; second < 30; second++)
        {
            Database.Insert(rows);
            Time.Advance(TimeSpan.FromSeconds(1));
            replicator.CaptureUnlessThrottled();
        }

        Assert.Equal((ulong)all, replicator.Status.TxId.Value);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_long_sync_interval_defers_with_a_warning_also_for_a_state_that_lacked_checksums(bool lacked)
    {
        await using (var first = await StartAsync()) await WriteAsync(first);
        if (lacked) File.Delete(Path.Join(Meta, "checksums-v1"));
        for (int start = 0; start < 2; start++)
        {
            var log = new WarningSignal();
            await using var replicator = await StartAsync(Manual with { SyncInterval = TimeSpan.FromMinutes(10), Logger = log });
            Assert.True(log.Warned.IsCompleted);
            ulong before = await WriteAsync(replicator);
            Database.Insert();
            Time.Advance(TimeSpan.FromSeconds(1));
            replicator.CaptureUnlessThrottled();
            Assert.Equal(before, replicator.Status.TxId.Value);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_delta_follows_its_own_restore_even_if_the_application_closes_at_once(bool keepsMeta)
    {
        await using (var first = await StartAsync()) await WriteAsync(first, 2);
        Database.Delete();
        if (!keepsMeta) Directory.Delete(Meta, recursive: true);
        await using var second = await StartAsync();
        Database.Insert();
        Database.Close();
        await second.SyncAsync();
        Assert.Equal((0, "0:1-1 0:2-2 0:3-3"), (second.Counters.FullCopies, await FilesAsync()));
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task Compaction_continues_without_overlap_after_a_restore_that_began_with_an_upload()
    {
        var first = await StartAsync();
        await WriteAsync(first, 2);
        Database.Insert();
        await first.SyncAsync(wait: false, CancellationToken.None);
        await first.AbortAsync();
        Database.Delete();
        await using var second = await StartAsync();
        await WriteAsync(second, 1);
        await second.CompactAsync(1);
        Assert.Empty(await second.ValidateAsync());
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_follower_drops_lost_transactions_whose_ids_were_reused_after_a_restore()
    {
        await using var store = ReplicaStore.Open(Replica);
        using var follower = new ReplicaFollower(store, Database.PathOf("copy.db"));
        await using (var first = await StartAsync())
        {
            await WriteAsync(first, 2);
            await first.CompactAsync(1);
            Database.Run("UPDATE t SET v = zeroblob(3000) WHERE id = 1");
        }

        await follower.CatchUpAsync();
        File.Delete(Level0File(3));
        Database.Delete();
        Time.Advance(TimeSpan.FromSeconds(1));
        await using var second = await StartAsync();
        await WriteAsync(second, 3);
        Time.Advance(TimeSpan.FromHours(1));
        await second.MaintainAsync();
        await follower.CatchUpAsync();
        follower.Dispose();
        Database.AssertEquals(Database.PathOf("copy.db"));
    }
}
