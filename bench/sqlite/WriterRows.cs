using System.Diagnostics;
using Cluster.Sqlite;

namespace Cluster.Bench.Sqlite;

/// <summary>One writer at 1,000 transactions a second, alternately on a bare database and on one that another process replicates.</summary>
internal static class WriterRows
{
    private const int Transactions = 4000;

    public static async Task RunAsync(SampleDatabase replicated, string program, int rounds)
    {
        using var bare = new SampleDatabase();
        bare.Fill(1);
        replicated.Fill(1);
        using var replicator = new ChildProgram(program, "replicate", replicated.FilePath, $"file://{replicated.Replica}");
        await replicator.WatchAsync(() => replicated.HasLevel(0));
        Write(replicated, "NORMAL");
        foreach (string mode in new[] { "NORMAL", "FULL" })
        {
            var results = Enumerable.Range(0, rounds).Select(_ => (Bare: Write(bare, mode), Replicated: Write(replicated, mode))).ToList();
            Print($"bare: writer, synchronous={mode}", [.. results.Select(pair => pair.Bare)]);
            Print($"replicated writer, synchronous={mode}", [.. results.Select(pair => pair.Replicated)]);
        }

        await using var store = ReplicaStore.Open(replicated.Replica);
        Console.WriteLine($"replicator: {(await store.GetPositionAsync()).Value} syncs, {await replicator.WatchAsync(() => true)}");
    }

    private static Round Write(SampleDatabase database, string mode)
    {
        database.Connection.Execute($"PRAGMA synchronous = {mode}");
        var micros = new double[Transactions];
        var clock = Stopwatch.StartNew();
        for (int i = 0; i < Transactions; i++)
        {
            if (clock.ElapsedMilliseconds < i) Thread.Sleep(1);
            var start = clock.Elapsed;
            database.Connection.Execute($"INSERT INTO orders VALUES ({SampleDatabase.Row})");
            micros[i] = (clock.Elapsed - start).TotalMicroseconds;
        }

        return new Round(Transactions / clock.Elapsed.TotalSeconds, [.. micros.Order()]);
    }

    private static void Print(string name, Round[] rounds) => Console.WriteLine(
        $"{name}: {rounds.Median(round => round.Rate):F0}/s, mean {rounds.Median(round => round.Micros.Average()):F0} µs, "
        + $"p50 {rounds.Median(round => round.Micros[Transactions / 2]):F0} µs, "
        + $"p99 {rounds.Median(round => round.Micros[Transactions * 99 / 100]):F0} µs");

    private sealed record Round(double Rate, double[] Micros);
}
