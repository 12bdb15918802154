using System.Diagnostics;
using Cluster.Sqlite;
using Cluster.Sqlite.Compaction;

namespace Cluster.Bench.Sqlite;

/// <summary>Speeds in uncompressed bytes, each until the result is durable. A first round warms up and is not counted.</summary>
internal static class ThroughputRows
{
    private static readonly SqliteReplicatorOptions Manual = new() { IsManual = true, CheckpointPages = int.MaxValue };

    public static async Task SyncAsync(SampleDatabase database, int rounds)
    {
        Speed sync = new("sync of a 64 MiB WAL"), checkpoint = new("bare: SQLite's checkpoint of that WAL");
        database.Fill(1);
        database.Connection.Execute("PRAGMA wal_autocheckpoint = 0");
        for (int round = 0; round <= rounds; round++)
        {
            using var source = new SampleDatabase();
            source.Fill(1);
            source.Connection.Execute("PRAGMA wal_autocheckpoint = 0");
            await using var replicator = await SqliteReplicator.StartAsync(source.FilePath, source.Replica, Manual);
            await replicator.SyncAsync();
            await sync.MeasureAsync(FillWal(source), () => replicator.SyncAsync());
            await checkpoint.MeasureAsync(
                FillWal(database), () => Task.Run(() => database.Connection.Execute("PRAGMA wal_checkpoint(TRUNCATE)")));
        }

        Console.WriteLine($"{sync}\n{checkpoint}");
    }

    public static async Task CompactAndRestoreAsync(SampleDatabase database, int rounds)
    {
        database.Fill(250);
        await using var store = ReplicaStore.Open(database.Replica);
        await using (var replicator = await SqliteReplicator.StartAsync(database.FilePath, store, Manual))
        {
            for (int sync = 0; sync < 30; sync++)
            {
                database.Connection.Execute($"UPDATE orders SET token = randomblob(160) WHERE rowid % 1000 = {sync * 30}");
                await replicator.SyncAsync();
            }
        }

        Speed compaction = new("compaction of 30 files"), restore = new("restore from 30 files"), copy = new("bare: file copy and fsync");
        for (int round = 0; round <= rounds; round++)
        {
            await restore.MeasureAsync(database.Bytes, () => SqliteRestore.RestoreAsync(store, database.Restored));
            File.Delete(database.Restored);
            await copy.MeasureAsync(database.Bytes, () => Task.Run(() => Copy(database.FilePath, database.Restored)));
            File.Delete(database.Restored);
            await compaction.MeasureAsync(database.Bytes, () => new ReplicaCompactor(store).CompactAsync(1));
            await store.DeleteAsync(await store.ListAsync(1));
        }

        Console.WriteLine($"database: {database.Bytes / 1e6:F0} MB, compressed to {(await store.ListAsync(0))[0].Bytes / 1e6:F0} MB");
        Console.WriteLine($"{compaction}\n{restore}\n{copy}");
    }

    public static double Median<T>(this IEnumerable<T> items, Func<T, double> value)
    {
        double[] sorted = [.. items.Select(value).Order()];
        return sorted[sorted.Length / 2];
    }

    private static long FillWal(SampleDatabase database)
    {
        do database.Insert(1);
        while (WalBytes() < 64 << 20);
        return WalBytes();

        long WalBytes() => new FileInfo(database.FilePath + "-wal").Length;
    }

    private static void Copy(string from, string to)
    {
        using var source = File.OpenRead(from);
        using var target = File.Create(to);
        source.CopyTo(target);
        target.Flush(flushToDisk: true);
    }

    private sealed class Speed(string name)
    {
        private readonly List<(double Wall, double Processor)> _rounds = [];

        public async Task MeasureAsync(long bytes, Func<Task> work)
        {
            var (clock, processor) = (Stopwatch.StartNew(), Environment.CpuUsage.TotalTime);
            await work();
            _rounds.Add((bytes / clock.Elapsed.TotalMicroseconds, bytes / (Environment.CpuUsage.TotalTime - processor).TotalMicroseconds));
        }

        public override string ToString() => $"{name}: {_rounds.Skip(1).Median(round => round.Wall):F0} MB/s, "
            + $"{_rounds.Skip(1).Median(round => round.Processor):F0} MB per processor second";
    }
}
