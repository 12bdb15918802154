using Cluster.Storage.Archive.Stores;
using Microsoft.Data.Sqlite;
using Xunit;

namespace Cluster.Sqlite.Tests;

[Trait("Tier", "2")]
public class BackupFollowTests : ReplicatorTestBase
{
    private const string Count = "SELECT count(*) FROM t";

    private static readonly SqliteBackupOptions OnCall = new() { FollowInterval = Timeout.InfiniteTimeSpan };

    [Fact]
    public async Task A_new_transaction_sees_the_latest_state_and_an_open_one_keeps_its_own_through_compaction_and_retention()
    {
        Database.Insert(100);
        await using var replicator = await StartAsync();
        await replicator.SnapshotAsync();
        await WriteAsync(replicator, 2);
        await using var store = new MeteredStore(ReplicaStore.Open(Replica));
        using var backup = await SqliteBackup.OpenAsync(store, OnCall);
        using SqliteConnection open = Connect(backup), later = Connect(backup);
        const string Values = "SELECT hex(group_concat(substr(v, 1, 4), '')) FROM t";
        string? before = Database.Run(Values);
        Assert.Equal(1L, Query(open, "BEGIN; SELECT min(id) FROM t"));
        Assert.Equal(before, Query(later, Values));

        Database.Run("UPDATE t SET v = randomblob(3000); ALTER TABLE t ADD w DEFAULT 7");
        await WriteAsync(replicator, 2);
        await replicator.CompactAsync(1);
        Time.Advance(TimeSpan.FromMinutes(10));
        await replicator.EnforceRetentionAsync();
        Assert.False(File.Exists(Level0File(3)));
        Assert.Equal(before, Query(later, Values));
        await backup.RefreshAsync();

        Assert.Equal(replicator.Status.TxId, backup.TxId);
        Assert.Equal(Database.Run(Values), Query(later, Values));
        Assert.Equal(7L, Query(later, "SELECT max(w) FROM t"));
        Assert.Equal(before, Query(open, Values));
        Assert.Equal(Database.Run(Values), Query(open, "COMMIT; " + Values));
        Assert.Equal("ok", Query(open, "PRAGMA integrity_check"));
        Assert.Equal(await replicator.ComputeChecksumAsync(), await backup.ComputeChecksumAsync());
        Assert.Contains("readonly", Assert.Throws<SqliteException>(() => Query(open, "DELETE FROM t")).Message);
    }

    [Fact]
    public async Task Following_fetches_only_what_changed_and_keeps_few_files_open()
    {
        Database.Insert(500);
        await using var replicator = await StartAsync();
        await replicator.SnapshotAsync();
        await using var store = new MeteredStore(ReplicaStore.Open(Replica));
        using var backup = await SqliteBackup.OpenAsync(store, OnCall with { CacheBytes = 8 << 20 });
        using var connection = Connect(backup);
        Assert.Equal(500L, Query(connection, Count));
        await backup.RefreshAsync();
        long fetched = backup.FetchedBytes;
        store.Reset();
        await WriteAsync(replicator);
        await backup.RefreshAsync();
        Assert.Equal(503L, Query(connection, Count));
        Assert.Equal(1, store.Lists);
        Assert.InRange(backup.FetchedBytes - fetched - new FileInfo(Level0File(2)).Length, 0, 100);

        for (int round = 1; round <= 150; round++)
        {
            Database.Run($"UPDATE t SET v = {round} WHERE id = {round}");
            await WriteAsync(replicator);
            if (round % 15 == 0) await replicator.CompactAsync(1);
            if (round % 15 == 0) await replicator.EnforceRetentionAsync();
            Time.Advance(TimeSpan.FromMinutes(1));
            await backup.RefreshAsync();
            Assert.Equal(Database.Run("SELECT total(length(v)) || count(*) FROM t"),
                Query(connection, "SELECT total(length(v)) || count(*) FROM t"));
            Assert.InRange(backup.Files.Count, 1, 60);
            Assert.InRange(backup.CachedBytes, 1, 8 << 20);
        }

        Query(connection, "BEGIN; " + Count);
        backup.Dispose();
        connection.Close();
        Assert.Equal(0, backup.Files.Count);
    }

    [Theory]
    [InlineData(false, 4096)]
    [InlineData(true, 4096)]
    [InlineData(false, 512)]
    [InlineData(true, 16384)]
    public async Task A_connection_sees_a_replaced_database_with_the_same_counters_and_another_schema(bool emptiesReplica, int pageSize)
    {
        await using (var replicator = await StartAsync()) await WriteAsync(replicator, 3);
        await using var store = ReplicaStore.Open(Replica);
        List<string> warnings = [];
        using var backup = await SqliteBackup.OpenAsync(store, OnCall with { Warning = warnings.Add });
        using var connection = Connect(backup);
        await backup.RefreshAsync();
        Assert.Equal(1L, Query(connection, "SELECT id FROM t"));

        Database.Delete();
        Database.Run($"PRAGMA page_size={pageSize}; PRAGMA journal_mode=wal; CREATE TABLE t(v, id); INSERT INTO t VALUES(8, 9)");
        if (emptiesReplica)
        {
            await store.DeleteAllAsync();
            await Assert.ThrowsAsync<SqliteRestoreException>(() => backup.RefreshAsync());
            Assert.Equal(3ul, backup.TxId.Value);
        }

        await (emptiesReplica ? await StartAsync() : await SupersedeAsync()).StopAsync();
        await backup.RefreshAsync();
        Assert.Equal(9L, Query(connection, "SELECT id FROM t"));
        Assert.Equal((emptiesReplica ? 1ul : 4ul, emptiesReplica ? 1 : 0), (backup.TxId.Value, warnings.Count));
    }

    [Fact]
    public async Task Another_history_that_has_reached_further_is_not_mixed_with_the_first()
    {
        await using (var replicator = await StartAsync()) await WriteAsync(replicator, 3);
        await using var store = ReplicaStore.Open(Replica);
        using var backup = await SqliteBackup.OpenAsync(store, OnCall);
        await backup.RefreshAsync();
        await store.DeleteAllAsync();
        Database.Run("UPDATE t SET v = randomblob(3000)");
        await using var next = await StartAsync();
        await WriteAsync(next, 5);
        await backup.RefreshAsync();
        Assert.Equal(await next.ComputeChecksumAsync(), await backup.ComputeChecksumAsync());
    }

    [Fact]
    public async Task It_polls_by_itself_and_reports_an_outage_while_it_keeps_its_state()
    {
        await using var replicator = await StartAsync();
        await WriteAsync(replicator);
        await using var store = new UnreliableStore(Replica);
        var warned = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var backup = await SqliteBackup.OpenAsync(
            store, new() { FollowInterval = TimeSpan.FromMilliseconds(5), Warning = text => warned.TrySetResult(text) });
        using var connection = Connect(backup);
        store.IsDown = true;
        Assert.Contains("stays at TXID 0000000000000001", await warned.Task.WaitAsync(LiveDatabase.Patience));
        var checkedAt = backup.CheckedAt;
        await WriteAsync(replicator);
        await Assert.ThrowsAsync<ObjectStoreException>(() => backup.RefreshAsync());
        Assert.Equal((3L, checkedAt), (Query(connection, Count), backup.CheckedAt));
        Assert.IsType<ObjectStoreException>(backup.FollowError);

        store.IsDown = false;
        await UntilAsync(() => backup.FollowError is null);
        Assert.Equal(6L, Query(connection, Count));
        Assert.NotEqual(checkedAt, backup.CheckedAt);
    }

    [Fact]
    public async Task Readers_beside_the_refreshes_see_whole_transactions_in_order()
    {
        Database.Insert(40);
        Database.Run("ALTER TABLE t ADD round DEFAULT 0");
        await using var replicator = await StartAsync();
        await replicator.SyncAsync();
        await using var store = ReplicaStore.Open(Replica);
        using var backup = await SqliteBackup.OpenAsync(store, OnCall with { CacheBytes = 1 << 20 });
        var writing = Task.Run(async () =>
        {
            for (int round = 1; round <= 80; round++)
            {
                Database.Run($"UPDATE t SET round = {round}");
                await (round % 10 == 0 ? replicator.CompactAsync(1) : (Task)replicator.SyncAsync());
                await backup.RefreshAsync();
            }
        });
        await Task.WhenAll(writing, ReadAsync(), ReadAsync());

        Task ReadAsync() => Task.Factory.StartNew(() =>
        {
            using var connection = Connect(backup);
            for (long seen = 0; seen < 80 && !writing.IsFaulted;)
            {
                long first = (long)Query(connection, "BEGIN; SELECT round FROM t WHERE id = 1")!;
                Assert.InRange(first, seen, 80);
                Assert.Equal(40L, Query(connection, $"{Count} WHERE round = {seen = first}; COMMIT"));
            }
        }, TaskCreationOptions.LongRunning);
    }

    [Fact]
    public async Task A_backup_either_follows_or_stays_at_its_state()
    {
        await (await StartAsync()).StopAsync();
        await using var store = ReplicaStore.Open(Replica);
        await Assert.ThrowsAsync<ArgumentException>(() => SqliteBackup.OpenAsync(store, OnCall with { TxId = new(1) }));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => SqliteBackup.OpenAsync(store, new() { FollowInterval = new(0) }));
        using var backup = await SqliteBackup.OpenAsync(store);
        await Assert.ThrowsAsync<InvalidOperationException>(() => backup.RefreshAsync());
    }

    private static SqliteConnection Connect(SqliteBackup backup)
    {
        var connection = new SqliteConnection(backup.ConnectionString);
        connection.Open();
        return connection;
    }

    private static object? Query(SqliteConnection connection, string sql)
    {
        using var command = new SqliteCommand(sql, connection);
        return command.ExecuteScalar();
    }
}
