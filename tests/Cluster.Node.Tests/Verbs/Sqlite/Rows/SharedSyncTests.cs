using System.Text.Json;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Sqlite.Rows;

/// <summary>The transactions of one request share a sync, as those of concurrent clients do.</summary>
[Trait("Tier", "2")]
public sealed class SharedSyncTests(ArchivingNode node) : IClassFixture<ArchivingNode>
{
    private const string Start = "CREATE TABLE t(id INTEGER PRIMARY KEY, v); INSERT INTO t VALUES(1, 'a'), (2, 'b')";

    [Fact]
    public Task An_undo_takes_back_one_transaction_of_a_sync_and_keeps_the_others() => Task.WhenAll(
        CheckAsync("first", ["DELETE FROM t", "INSERT INTO t VALUES(3, 'c')"], mistake: 0, "1a 2b 3c"),
        CheckAsync("middle", ["INSERT INTO t VALUES(3, 'c')", "DELETE FROM t", "INSERT INTO t VALUES(4, 'd')"], mistake: 1, "1a 2b 3c 4d"),
        CheckAsync("last", ["UPDATE t SET v = 'x' WHERE id = 1", "UPDATE t SET v = NULL"], mistake: 1, "1x 2b"),
        CheckAsync("reused", ["DELETE FROM t", "INSERT INTO t VALUES(1, 'new')"], mistake: 0, "1new 2b", "row t(id=1)"),
        CheckAsync("dropped", ["INSERT INTO t VALUES(3, 'c')", "DROP TABLE t", "CREATE TABLE u(v)"], mistake: 1, "1a 2b 3c"),
        CheckAsync(
            "large",
            ["INSERT INTO t VALUES(3, 'c')", "UPDATE t SET v = randomblob(700000)", "INSERT INTO t VALUES(4, 'd')", "CREATE TABLE u(v)"],
            mistake: 1, "1a 2b 3c 4d"));

    private async Task CheckAsync(string name, string[] transactions, int mistake, string expected, params string[] conflicts)
    {
        await node.CreateAsync(name, Start);
        string since = await node.NowAsync();
        await node.RunAsync(name, string.Join("; ", transactions));
        var found = await FindAsync(name, since, transactions.Length);
        Assert.True(found.DistinctBy(change => change.Lsn).Count() < found.Count, $"{name}: no sync is shared");
        Assert.Equal(found.Count, found.DistinctBy(change => change.Time).Count());

        string time = $"{found[mistake].Time}";
        var alone = await node.VerbAsync(["find", "--sqlite", name, "--since", time, "--until", time]);
        Assert.Single(alone.Output.Split('\n'), line => line.Contains("  record ", StringComparison.Ordinal));
        var undo = (await node.UndoAsync(name, ["--since", time, "--until", time])).Expect(conflicts.Length > 0 ? 1 : 0);
        Assert.Equal(conflicts, undo.Items("conflict"));
        Assert.Equal($"{name}: {expected}", $"{name}: {string.Join(' ', await node.QueryAsync(name, "SELECT id || v FROM t"))}");
    }

    /// <summary>Searches until the archive has that many transactions.</summary>
    private async Task<List<(long Time, long Lsn)>> FindAsync(string name, string since, int count)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(300));
        while (await timer.WaitForNextTickAsync(limit.Token))
        {
            var outcome = await node.VerbAsync(["find", "--sqlite", name, "--since", since, "--json"]);
            if (outcome.Code != 0) continue;
            var report = JsonElement.Parse(outcome.Output);
            var rows = report.GetProperty("changes").EnumerateArray().Concat(report.GetProperty("commits").EnumerateArray());
            var found = rows.Select(row => (row.GetProperty("time").GetInt64(), row.GetProperty("lsn").GetInt64())).Order().ToList();
            if (found.Count >= count) return found;
        }

        throw new TimeoutException();
    }
}
