using Cluster.ObjectStores.Age;
using Cluster.Sqlite.Replication;
using Xunit;

namespace Cluster.Sqlite.Tests;

[Trait("Tier", "2")]
public class ReplicatorOperationTests : ReplicatorTestBase
{
    [Fact]
    public async Task Each_operation_includes_the_commits_before_it()
    {
        await using var replicator = await StartAsync();
        Assert.Equal(1ul, (await replicator.SnapshotAsync())?.MaxTxId.Value);
        Database.Insert();
        Assert.Equal(2ul, (await replicator.CompactAsync(1))?.MaxTxId.Value);
        Assert.Null(await replicator.CompactAsync(1));
        var earlier = await replicator.ComputeChecksumAsync();
        Database.Insert();
        Assert.True(await replicator.CheckpointAsync(truncate: true));
        Assert.Equal(0, new FileInfo(Database.Path + "-wal").Length);
        Assert.NotEqual(earlier.Value, (await replicator.ComputeChecksumAsync()).Value);

        await using var store = ReplicaStore.Open(Replica);
        using var backup = await SqliteBackup.OpenAsync(store, new() { TxId = earlier.TxId });
        Assert.Equal(earlier, await backup.ComputeChecksumAsync());
        Assert.Empty(await replicator.ValidateAsync());
        File.Delete(Level0File(2));
        Assert.Equal("gap", Assert.Single(await replicator.ValidateAsync()).Type);
        await replicator.StopAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => replicator.SnapshotAsync());
    }

    [Fact]
    public async Task The_sync_status_shows_what_the_store_has()
    {
        await using var replicator = await StartAsync();
        Assert.Equal(new(default, default, false), await replicator.GetSyncStatusAsync());
        await WriteAsync(replicator, 2);
        Assert.Equal(new(new(2), new(2), true), await replicator.GetSyncStatusAsync());
        await WriteAsync(replicator, upload: false);
        Assert.Equal(new(new(3), new(2), false), await replicator.GetSyncStatusAsync());
        await replicator.SyncAsync();

        File.Delete(Level0File(3));
        Assert.Equal(new(new(3), new(2), false), await replicator.GetSyncStatusAsync());
        using var other = new LiveDatabase();
        Time.Advance(TimeSpan.FromSeconds(5));
        await (await SqliteReplicator.StartAsync(other.Path, Replica, Manual with { Supersede = new(2) })).StopAsync();
        Assert.Equal(new(new(3), new(3), false), await replicator.GetSyncStatusAsync());
    }

    [Fact]
    public async Task The_range_has_the_first_and_the_last_state_that_restore()
    {
        await using var store = ReplicaStore.Open(Replica);
        Assert.Null(await SqliteRestore.GetRangeAsync(store));
        await using var replicator = await StartAsync();
        await WriteAsync(replicator, 2);
        Assert.Equal(1ul, (await SqliteRestore.GetRangeAsync(store))!.FirstTxId.Value);
        var snapshot = await replicator.SnapshotAsync();
        Time.Advance(TimeSpan.FromDays(2));
        await WriteAsync(replicator, 2);
        await replicator.EnforceRetentionAsync();

        var range = (await SqliteRestore.GetRangeAsync(store))!;
        Assert.Equal(new(new(2), snapshot!.CreatedAt, new(4), Time.GetUtcNow()), range);
        await Assert.ThrowsAsync<SqliteRestoreException>(() => SqliteRestore.PlanAsync(store, new() { Timestamp = range.FirstTimestamp }));
        var first = await SqliteRestore.PlanAsync(store, new() { Timestamp = range.FirstTimestamp.AddMilliseconds(1) });
        Assert.Equal(range.FirstTxId, first.TxId);
    }

    [Fact]
    public async Task A_deleted_replica_leaves_other_files_and_takes_a_database_with_other_keys()
    {
        var replica = new ReplicaOptions { Path = Replica, AgeIdentities = [AgeIdentity.Generate().ToSecretText()] };
        await using var store = ReplicaStore.Open(replica);
        await store.DeleteAllAsync();
        Assert.False(Directory.Exists(Replica));
        await using (var replicator = await SqliteReplicator.StartAsync(Database.Path, store, Manual))
        {
            await WriteAsync(replicator, 2);
            await replicator.CompactAsync(1);
            await replicator.SnapshotAsync();
        }

        string legacy = Directory.CreateDirectory(Path.Join(Replica, "generations", "0123456789abcdef", "snapshots")).FullName;
        File.WriteAllText(Path.Join(legacy, "00000000.snapshot.lz4"), "old");
        File.WriteAllText(Path.Join(Replica, "notes"), "mine");
        await store.DeleteAllAsync();
        Assert.Equal(["notes"], Directory.GetFiles(Replica, "*", SearchOption.AllDirectories).Select(Path.GetFileName));

        replica = replica with { AgeIdentities = [AgeIdentity.Generate().ToSecretText()] };
        await (await SqliteReplicator.StartAsync(Database.Path, replica, Manual)).StopAsync();
        await AssertRestoresAsync(replica);
    }

    [Fact]
    public async Task A_reset_needs_a_stopped_database_and_an_unchanged_one_continues_with_a_delta()
    {
        await using (var running = await StartAsync())
        {
            await WriteAsync(running);
            Assert.Throws<IOException>(() => SqliteReplicator.Reset(Database.Path));
        }

        SqliteReplicator.Reset(Database.Path);
        Assert.Null(StagingFolder.Peek(Meta));
        await using var replicator = await StartAsync();
        Assert.Equal((2ul, 0), (await WriteAsync(replicator), (int)replicator.Counters.FullCopies));
        await AssertRestoresAsync();
    }

    [Fact]
    public async Task A_watch_wakes_at_a_change_and_ends_after_the_final_sync()
    {
        await using var replicator = await StartAsync();
        var woken = replicator.WatchAsync().FirstAsync(status => status.ReplicatedTxId.Value == 1).AsTask();
        var last = replicator.WatchAsync().LastAsync().AsTask();
        await WriteAsync(replicator);
        await woken.WaitAsync(LiveDatabase.Patience);
        Database.Insert();
        await replicator.StopAsync();
        Assert.Equal(2ul, (await last.WaitAsync(LiveDatabase.Patience)).ReplicatedTxId.Value);
    }

    [Fact]
    public async Task A_group_keeps_replicas_apart_and_syncs_each_database_at_its_end()
    {
        using var other = new LiveDatabase();
        await using var group = new SqliteReplicatorGroup();
        Assert.True(await group.AddAsync(Database.Path, Replica, Manual));
        Assert.False(await group.AddAsync(Path.GetRelativePath(".", Database.Path), Replica, Manual));
        await Assert.ThrowsAsync<ArgumentException>(() => group.AddAsync(other.Path, Path.GetRelativePath(".", Replica) + "/", Manual));
        await group.AddAsync(other.Path, other.PathOf("replica"), Manual);
        await group.SyncAsync();
        Assert.Equal([1ul, 1ul], group.Databases.Select(database => database.Status.ReplicatedTxId.Value));
        Assert.True(await group.RemoveAsync(other.Path));
        Database.Insert();
        await group.StopAsync();
        await AssertRestoresAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => group.AddAsync(Database.Path, Replica, Manual));
    }
}
