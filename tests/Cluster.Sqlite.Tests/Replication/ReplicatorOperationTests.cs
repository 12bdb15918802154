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
