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

    /// <summary>Returns the milliseconds from the fault until a new writer is seen to hold every acknowledged row.</summary>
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
            Assert.Null(await SqliteApi.QueryAsync(next.Node, LedgerLoad.MissingOf(acknowledged.Select(row => row.Id))));
            return null;
        });
        long millis = clock.ElapsedMilliseconds;

        // The deposed node's own file lacks the successor's row. It must neither answer from that file nor acknowledge a write to it.
        long mark = -deposed.Generation;
        await SqliteApi.WriteAsync(survivors, $"INSERT OR IGNORE INTO ledger VALUES({mark}, 'successor')");
        if (pause) deposed.Node.Process!.Send(Signal.Continue);
        else await deposed.Node.StartAsync();
        await Poll.UntilAsync("the deposed node answers", async () =>
        {
            await SqliteApi.RunAsync(deposed.Node, $"UPDATE ledger SET body = 'deposed' WHERE id = {mark}");
            Assert.Equal("deposed", await SqliteApi.QueryAsync(survivors[0], $"SELECT body FROM ledger WHERE id = {mark}"));
            return null;
        });
        string work = Path.Combine(deposed.Node.Folder, "sqlite", "app", "work");
        await Poll.UntilAsync("its writer file is gone", () => Directory.GetDirectories(work, $"writer-{deposed.Generation}-*") is []);
        return millis;
    }
}
