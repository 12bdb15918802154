using Cluster.ObjectStores.Age;
using Microsoft.Data.Sqlite;
using Xunit;

namespace Cluster.Sqlite.Tests;

[Trait("Tier", "2")]
public class BackupQueryTests : ReplicatorTestBase
{
    [Fact]
    public async Task A_point_query_fetches_under_one_percent_and_a_scan_takes_few_requests_within_the_cache_limit()
    {
        Database.Insert(8000);
        await using (var replicator = await StartAsync()) await WriteAsync(replicator, 3);
        await using var store = new MeteredStore(ReplicaStore.Open(Replica));
        using var backup = await SqliteBackup.OpenAsync(store, new() { CacheBytes = 4 << 20 });
        Assert.Equal(Database.Run("SELECT hex(v) FROM t WHERE id = 4321"), Query(backup, "SELECT hex(v) FROM t WHERE id = 4321"));
        Assert.InRange(backup.FetchedBytes, 1, new FileInfo(Level0File(1)).Length / 100);

        // This sort needs a temporary file.
        const string Sort = "SELECT group_concat(id ORDER BY v) FROM t";
        Assert.Equal(Database.Run(Sort), Query(backup, Sort));
        Assert.Equal(1L, Query(backup, "SELECT id FROM t ORDER BY id DESC LIMIT 1 OFFSET 8008"));
        Assert.InRange(store.Reads, 1, 400);
        Assert.InRange(backup.CachedBytes, 1, 4 << 20);
    }

    [Fact]
    public async Task Two_states_of_an_encrypted_replica_can_be_joined_but_not_written()
    {
        Database.Insert(100);
        await using var store = ReplicaStore.Open(
            new ReplicaOptions { Path = Replica, AgeIdentities = [AgeIdentity.Generate().ToSecretText()] });
        await using (var replicator = await SqliteReplicator.StartAsync(Database.Path, store, Manual)) await WriteAsync(replicator, 3);
        using var old = await SqliteBackup.OpenAsync(store, new() { TxId = new(1) });
        using var latest = await SqliteBackup.OpenAsync(store);
        Assert.Equal(6L, Query(latest, $"ATTACH '{old.DataSource}' AS old; SELECT count(*) FROM t WHERE v NOT IN (SELECT v FROM old.t)"));
        Assert.Equal("ok", Query(old, "PRAGMA integrity_check"));
        Assert.Contains("readonly", Assert.Throws<SqliteException>(() => Query(old, "DELETE FROM t")).Message);
    }

    [Fact]
    public async Task Damage_and_disposal_fail_a_query_with_an_error()
    {
        Database.Insert(100);
        await (await StartAsync()).StopAsync();
        byte[] bytes = File.ReadAllBytes(Level0File(1));
        bytes.AsSpan(bytes.Length / 2, 100).Clear();
        File.WriteAllBytes(Level0File(1), bytes);
        await using var store = ReplicaStore.Open(Replica);
        using var backup = await SqliteBackup.OpenAsync(store);
        Assert.Contains("I/O error", Assert.Throws<SqliteException>(() => Query(backup, "SELECT max(v) FROM t")).Message);
        Assert.Contains("is damaged", backup.LastError?.Message);
        Assert.Equal(100L, Query(backup, "SELECT max(id) FROM t"));

        using var connection = new SqliteConnection(backup.ConnectionString);
        connection.Open();
        backup.Dispose();
        using var command = new SqliteCommand("SELECT max(id) FROM t", connection);
        Assert.Throws<SqliteException>(command.ExecuteScalar);
        Assert.Throws<SqliteException>(() => Query(backup, "SELECT 1"));
    }

    private static object? Query(SqliteBackup backup, string sql)
    {
        using var connection = new SqliteConnection(backup.ConnectionString);
        connection.Open();
        using var command = new SqliteCommand(sql, connection);
        return command.ExecuteScalar();
    }
}
