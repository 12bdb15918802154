using Cluster.Sqlite;
using Microsoft.Data.Sqlite;

namespace Cluster.Bench.Sqlite;

/// <summary>What a point query on a backup fetches, from a full copy and 30 later syncs of scattered updates.</summary>
internal static class QueryRows
{
    public static async Task RunAsync(SampleDatabase database, int megabytes)
    {
        database.Fill(megabytes);
        await using var store = ReplicaStore.Open(database.Replica);
        await using (var replicator = await SqliteReplicator.StartAsync(database.FilePath, store, new() { IsManual = true }))
        {
            for (int sync = 0; sync <= 30; sync++)
            {
                database.Connection.Execute($"UPDATE orders SET token = randomblob(160) WHERE rowid % 1000 = {sync * 30}");
                await replicator.SyncAsync();
            }
        }

        string table = database.Connection.Execute("SELECT 'history' FROM history LIMIT 1") ?? "orders";
        string sql = $"SELECT hex(token) FROM {table} WHERE rowid = {megabytes * 1000}";
        long bytes = (await SqliteRestore.PlanAsync(store)).Files.Sum(file => file.Bytes);
        using var backup = await SqliteBackup.OpenAsync(store);
        using var connection = new SqliteConnection(backup.ConnectionString);
        connection.Open();
        using var query = new SqliteCommand(sql, connection);
        if (query.ExecuteScalar() is not string row || row != database.Connection.Execute(sql))
            throw new InvalidDataException("the backup's row differs from the database's");
        Console.WriteLine($"database: {database.Bytes / 1e6:F0} MB, backup: {bytes / 1e6:F0} MB, "
            + $"fetched for one row: {backup.FetchedBytes} bytes, {100.0 * backup.FetchedBytes / bytes:F3} %");
    }
}
