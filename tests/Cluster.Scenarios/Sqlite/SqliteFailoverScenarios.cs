using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Sqlite;

[Trait("Tier", "2")]
public class SqliteFailoverScenarios(ITestOutputHelper output)
{
    private static readonly int Kills = Scale.Long ? 50 : 2;

    private int _replicaReads;

    [Fact]
    public async Task Killed_and_paused_writers_lose_no_acknowledged_transaction_and_commit_nothing_afterwards()
    {
        using var cluster = new ThreeNodes(
            SqliteApi.Setting, "cluster.shards=1", "cluster.balance-leaders-after=0",
            "cluster.sqlite.compaction-interval=1s", "cluster.sqlite.transaction-retention=2s", "cluster.sqlite.retention=5s");
        try
        {
            await cluster.StartAsync();
            await SqliteApi.WriteAsync(cluster.All, LedgerLoad.Schema);
            await using var load = new LedgerLoad(cluster.All);
            var times = new List<long>();
            for (int kill = 0; kill < Kills; kill++) times.Add(await FailOverAsync(cluster, load, pause: false));
            long afterPause = await FailOverAsync(cluster, load, pause: true);

            var acknowledged = load.Acknowledged;
            var (_, txid) = await SqliteApi.WriteAsync(cluster.All, "PRAGMA user_version = 1");
            foreach (var node in cluster.All)
            {
                string replica = await SqliteApi.ReplicaAsync(node, txid);
                LedgerLoad.AssertHas(replica, acknowledged.Select(row => row.Id));
                Assert.Equal("0", SqliteFile.Query(replica, "SELECT count(*) FROM ledger WHERE id < 0"));
                Assert.Equal("ok", SqliteFile.Query(replica, "PRAGMA integrity_check"));
            }

            output.WriteLine($"takeovers in ms: {string.Join(' ', times)}");
            output.WriteLine(
                $"{Kills} kills: median {times.Order().ElementAt(Kills / 2)} ms, longest {times.Max()} ms; pause: {afterPause} ms");
            output.WriteLine($"{acknowledged.Length} acknowledged transactions, {_replicaReads} replica reads during takeovers");
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    /// <summary>Returns the milliseconds from the fault until a new writer's file is seen to hold every acknowledged row.</summary>
    private async Task<long> FailOverAsync(ThreeNodes cluster, LedgerLoad load, bool pause)
    {
        int before = load.Acknowledged.Length;
        await Poll.UntilAsync("more rows are acknowledged", () => load.Acknowledged.Length >= before + 20);
        var (deposed, txid) = await SqliteApi.WriteAsync(cluster.All, "PRAGMA user_version = 1");
        var survivors = cluster.Except(deposed.Node);
        using var first = new SqliteFile(await SqliteApi.ReplicaAsync(survivors[0], txid), readOnly: true);
        using var second = new SqliteFile(await SqliteApi.ReplicaAsync(survivors[1], txid), readOnly: true);

        var clock = Stopwatch.StartNew();
        if (pause) deposed.Node.Process!.Send(Signal.Stop);
        else await deposed.Node.KillAsync();
        await Poll.UntilAsync("a survivor is the writer", async () =>
        {
            // An error here must fail the test, and Poll would retry an IOException.
            Assert.All([first, second], LedgerLoad.AssertConsistent);
            _replicaReads += 2;
            var acknowledged = load.Acknowledged;
            if (await SqliteApi.FindWriterAsync(survivors) is not { } next || next.Generation <= deposed.Generation) return "not yet";
            LedgerLoad.AssertHas(next.Path, acknowledged.Where(row => row.Generation <= next.Generation).Select(row => row.Id));
            return null;
        });
        long millis = clock.ElapsedMilliseconds;

        // This fails only if the node was paused with the write lock, or was deposed just before the fault.
        bool hasTail = Record.Exception(() =>
        {
            using var stale = new SqliteFile(deposed.Path);
            stale.Run("INSERT INTO ledger VALUES(-1, 'written to a deposed writer')");
        }) is null;
        if (pause) deposed.Node.Process!.Send(Signal.Continue);
        else await deposed.Node.StartAsync();
        await Poll.UntilAsync("the deposed writer answers a sync", async () =>
        {
            Assert.False(await SqliteApi.SyncAsync(deposed) is not null && hasTail, "a deposed writer acknowledged a transaction");
            return null;
        });
        await Poll.UntilAsync("the deposed writer's file is gone", () => !File.Exists(deposed.Path));
        if (hasTail)
        {
            string aside = Directory.GetDirectories(
                Path.Combine(deposed.Node.Folder, "sqlite", "app", "set-aside"), "*" + deposed.Lease).Single();
            Assert.Equal("1", SqliteFile.Query(Path.Combine(aside, "app.db"), "SELECT count(*) FROM ledger WHERE id < 0"));
        }

        return millis;
    }
}
