using System.Globalization;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Sqlite;
using Xunit;

namespace Cluster.Scenarios.Releases;

/// <summary>Where 0.2.0 and 0.3.0 disagree, the stored data or a setting chooses.</summary>
[Trait("Tier", "2")]
public class OldMeaningScenarios
{
    private const string DeferralWarning = "restore points are up to 600 s apart";

    [Fact]
    [Trait("Needs", "release-0.2.0")]
    public async Task A_node_from_0_2_0_keeps_its_refused_SELECT_its_guid_filter_and_on_request_its_used_memory()
    {
        const string Key = """{"$guid": "0a1b2c3d-0000-4000-8000-00000000000f"}""";
        const string Count = $$"""POST /api/buckets/b/count {"filter": {"key": {"$eq": {{Key}} } } }""";
        using var build = new Installation(PastRelease.Of("0.2.0"), Member.OlderDefaults);
        foreach (int round in new[] { 1, 2 })
        {
            await build.Node.StartAsync();
            using var client = build.Node.Connect();
            Assert.Equal(ReplyKind.Error, (await client.CallAsync("SELECT", "1")).Kind);
            Assert.Equal($"{round}", (await client.AnswerAsync("INCR", "n")).Text);

            await build.RunAsync($$"""POST /api/buckets/b/documents {"key": {{Key}} }""");
            Assert.Contains($"$0.count = {round}", Facts.Of((await build.CallAsync(Count)).Text, exact: true));
            var found = await build.CallAsync($$$"""bucket find cluster://@HTTP/b {"key":{"$eq":{{{Key.Replace(" ", "")}}}}}""");
            Assert.True(found.IsSuccess, found.Text);
            Assert.Equal(round, found.Text.Split("\"key\"").Length - 1);

            string info = (await client.CallAsync("INFO", "memory")).Text;
            Assert.InRange(Bytes("used_memory"), 1 << 20, Bytes("used_memory_peak"));
            Assert.InRange(Bytes("used_memory_rss"), 1, 2 * Bytes("used_memory_peak"));

            await build.Node.KillAsync();
            build.Node.Program = null;
            build.Node.OwnDefinitions.Add("cluster.used-memory=heap");

            long Bytes(string name) => long.Parse(Facts.Matches(info, $@"(?<=^{name}:)\d+").Single(), CultureInfo.InvariantCulture);
        }
    }

    [Fact]
    [Trait("Needs", "release-0.2.0")]
    public async Task A_replicator_from_0_2_0_captures_long_before_its_sync_interval_also_after_a_restart()
    {
        using var build = new Installation(null, Member.OlderDefaults);
        foreach (var release in new[] { PastRelease.Of("0.2.0"), null, null })
        {
            await build.StartReplicatorAsync(release, syncInterval: "10m");
            // The replicator's first look at the database may still be to come, so one capture proves nothing.
            for (int commit = 0; commit < 2; commit++)
            {
                string before = await TxIdAsync();
                using (var file = new SqliteFile(build.PathOf("app.db"))) file.Run("PRAGMA busy_timeout = 60000; INSERT INTO t VALUES (1)");
                await Poll.UntilAsync("the commit is captured", async () => await TxIdAsync() == before ? before : null, Poll.Seldom);
            }
        }

        Assert.Empty(build.Node.Log.Find(0, DeferralWarning));

        async Task<string> TxIdAsync() => Facts.Matches((await build.CallAsync("GET @REPLICATOR/metrics")).Text, @"^\w+_txid\{.*").First();
    }

    [Fact]
    [Trait("Needs", "release-0.3.0")]
    public async Task A_replicator_from_0_3_0_warns_that_it_still_defers_captures()
    {
        using var build = new Installation(null, Member.OlderDefaults);
        foreach (var release in new[] { PastRelease.Of("0.3.0"), null }) await build.StartReplicatorAsync(release, syncInterval: "10m");
        await Poll.UntilAsync("the warning", () => build.Node.Log.Find(0, DeferralWarning).Length == 1);
    }
}
