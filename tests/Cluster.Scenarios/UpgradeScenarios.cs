using System.Diagnostics;
using System.Text.Json;
using Cluster.Feed;
using Cluster.Hosting;
using Cluster.Scenarios.Buckets;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Releases;
using Cluster.Scenarios.Sqlite;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Rolling upgrades under load, from the last release.</summary>
[Trait("Tier", "2")]
public class UpgradeScenarios(ITestOutputHelper output)
{
    /// <summary>The message about a peer with an incompatible protocol.</summary>
    private const string Refusal = "run the same version on both";

    private const int HighestLevel = 11;
    private const string OlderLevels = "10-10";

    private static readonly string LevelRefusal =
        $", but the cluster is at level {HighestLevel}, which cannot be lowered: start this node with a build";

    [Fact]
    [Trait("Needs", "releases")]
    public Task Node_by_node_from_the_last_release_and_back_loses_no_acknowledged_write_of_any_kind() => RunAsync(goesBack: true);

    /// <summary>It has three shards, so both builds lead at once.</summary>
    [Fact]
    [Trait("Needs", "releases")]
    public Task A_cluster_with_the_older_defaults_loses_no_acknowledged_write_either() =>
        RunAsync(goesBack: Scale.Long, Member.OlderDefaults);

    /// <summary>A node of this build reads a feed over its links, and learns of commits from whichever build leads.</summary>
    [Fact]
    [Trait("Needs", "releases")]
    public async Task A_node_without_a_replica_follows_a_feed_and_SQL_while_the_others_are_upgraded()
    {
        using var cluster = new ThreeNodes(SqliteApi.Setting);
        foreach (var node in cluster.All) node.Program = PastRelease.Program;
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        await using var embedded = await ClusterNode.StartAsync(options =>
        {
            options.NodeName = "embedded";
            options.Settings["cluster.sqlite.databases"] = "[app]";
            options.SeedNodes.Add($"akka.tcp://cluster@127.0.0.1:{cluster.All[0].RemotingPort}");
        });
        using var feed = embedded.Feed("audit");
        await feed.CreateAsync();
        string cursor = (await feed.ReadAsync(range: FeedRange.FromNow).FirstAsync()).Cursor;
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        await using var changes = feed.ReadAsync(cursor).SelectMany(batch => batch.Changes).GetAsyncEnumerator();
        await FollowsAsync("none");
        foreach (var node in cluster.All)
        {
            await StopAsync(node);
            node.Program = null;
            await node.StartAsync();
            await Poll.UntilAsync("all replicas are up to date", async () => (await node.TopologyAsync()).NotCaughtUp());
            await FollowsAsync(node.Name);
        }

        async Task FollowsAsync(string upgraded)
        {
            Assert.DoesNotContain("embedded", (await cluster.All[0].TopologyAsync()).Shards.Single(shard => shard.Shard == 0).Voters);
            using (var client = cluster.All[0].Connect()) Assert.True((await client.AnswerAsync("SET", "upgraded", upgraded)).IsOk);
            Assert.True(await changes.MoveNextAsync().AsTask().WaitAsync(deadline.Token));
            Assert.Equal($"set upgraded {upgraded}", $"{changes.Current}");

            // The list of databases shows what the node has seen by itself. A request for the status would wake the database.
            var (_, txid) = await SqliteApi.WriteAsync(cluster.All, $"CREATE TABLE IF NOT EXISTS [{upgraded}](v)");
            await Poll.UntilAsync($"the embedded node has transaction {txid}", async () =>
            {
                var list = JsonElement.Parse(await SqliteApi.Http.GetStringAsync(new Uri(embedded.HttpAddress, "api/sqlite")));
                return list.GetProperty("databases")[0].GetProperty("replicaTxid").GetInt64() >= txid ? null : $"{list}";
            });
        }
    }

    /// <summary>
    /// Three nodes pose as the previous build and are restarted as the current one. The feature level is then raised, and a previous build
    /// tries to return.
    /// </summary>
    [Fact]
    public async Task An_older_build_is_admitted_until_the_feature_level_is_raised()
    {
        using var cluster = new ThreeNodes();
        foreach (var node in cluster.All) node.Levels = OlderLevels;
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await using var load = new RetryingLoad(cluster.All.Select(node => node.RespPort), "levels");
            foreach (var node in cluster.All)
            {
                await load.MoreAsync(50);
                using (var client = cluster.All[0].Connect())
                {
                    if (node != cluster.All[0]) Assert.False((await client.CallAsync("CLUSTER", "LEVEL", "RAISE")).IsOk);
                }

                await StopAsync(node);
                node.Levels = null;
                await node.StartAsync();
                await cluster.IsWholeUnderLoadAsync();
            }

            Assert.Equal(PastRelease.Level, (await cluster.All[0].TopologyAsync()).Level);
            await RaiseAsync(cluster);
            cluster.All[^1].Levels = OlderLevels;
            await AssertShutOutAsync(cluster.All[^1], $"supports feature levels 10 to 10.*{LevelRefusal}");
            await load.MoreAsync(50);
            await load.StopAsync();
            output.WriteLine($"{load.Acknowledged} acknowledged, {load.Refusals} refused and repeated, {load.Unknown} unknown, "
                + $"{load.Closed} connections closed, longest pause {load.LongestPause.TotalMilliseconds:F0} ms");
            using var reader = cluster.All[0].Connect();
            await load.VerifyAsync(reader);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    private static async Task StopAsync(Member node)
    {
        node.Process!.Send(Signal.Terminate);
        Assert.Equal(0, await node.Process.ExitCodeAsync());
    }

    private async Task RunAsync(bool goesBack, params string[] definitions)
    {
        using var cluster = new ThreeNodes([.. definitions, SqliteApi.Setting]);
        foreach (var node in cluster.All) node.Program = PastRelease.Program;
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await UpgradeAsync(cluster, goesBack);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    private async Task UpgradeAsync(ThreeNodes cluster, bool goesBack)
    {
        await SqliteApi.WriteAsync(cluster.All, LedgerLoad.Schema + TransactionLoad.Schema);
        await BucketApi.LinesAsync(cluster.All[0], DocumentLoad.Index);
        await using var feeds = new FeedLoad(cluster.All);
        await feeds.StartAsync();
        await using var strings = cluster.Load("upgrade");
        await using var collections = new CollectionLoad(cluster.All.Select(node => node.RespPort));
        var (rows, documents) = (new LedgerLoad(cluster.All), new DocumentLoad(cluster.All));
        var transactions = new TransactionLoad(cluster.All.Select(node => node.HttpPort));
        await using (transactions)
        await using (rows)
        await using (documents)
        {
            for (int step = 0; step < 20; step++) await ServesAsync("the previous build");
            // The way back shows that the previous build can read all that this one writes before the raise.
            bool[] builds = goesBack ? [false, true, false] : [false];
            foreach (bool previous in builds)
            {
                foreach (var node in cluster.All)
                {
                    await StopAsync(node);
                    await StartAsync(cluster, node, previous ? PastRelease.Program : null);
                    await ServesAsync($"{node.Name} runs {(previous ? "the previous" : "this")} build");
                }
            }

            Assert.Equal(PastRelease.Level, (await cluster.All[0].TopologyAsync()).Level);
            await RaiseAsync(cluster);
            await ServesAsync("raised");
            var last = cluster.All[^1];
            last.Program = PastRelease.Program;
            // Once the topology is stored in the new level's format, the previous build stops before it reads the level.
            await AssertShutOutAsync(
                last, $"supports feature levels.*{LevelRefusal}|bootstrap.state was written by a newer build.*has been raised");
            await StartAsync(cluster, last, program: null);
            await ServesAsync("restarted at the new level");
        }

        var writes = await strings.StopAsync();
        await collections.StopAsync();
        var (_, txid) = await SqliteApi.WriteAsync(cluster.All, "PRAGMA user_version = 1");
        foreach (var node in cluster.All)
        {
            using var client = node.Connect();
            await WriteLoad.VerifyAsync(client, writes);
            await collections.VerifyAsync(client);
            await documents.VerifyAsync(node);
            string replica = await SqliteApi.ReplicaAsync(node, txid);
            LedgerLoad.AssertHas(replica, rows.Acknowledged.Select(row => row.Id));
            transactions.Verify(replica);
            Assert.Equal("ok", SqliteFile.Query(replica, "PRAGMA integrity_check"));
        }

        await feeds.VerifyAsync(writes);
        output.WriteLine($"transactions: {transactions}; keys in the feeds: {string.Join(" and ", feeds.Counts)}");
        output.WriteLine($"strings: {writes.Count(write => write.Outcome == WriteOutcome.Refused)} refused, "
            + $"{writes.Count(write => write.Outcome == WriteOutcome.Unknown)} of unknown outcome; "
            + $"longest pause {strings.LongestPause.TotalMilliseconds:F0} ms");

        int[] Counts() =>
        [
            strings.Acknowledged, .. collections.Counts, rows.Acknowledged.Length, .. documents.Counts, .. feeds.Counts,
            transactions.Acknowledged,
        ];

        async Task ServesAsync(string stage)
        {
            const int more = 10;
            int[] before = Counts();
            await collections.MoreAsync(more);
            await Poll.UntilAsync($"{stage}: each client has {more} more acknowledgements than {string.Join(' ', before)}", () =>
                Task.FromResult(Counts().Zip(before).All(pair => pair.First >= pair.Second + more) ? null : string.Join(' ', Counts())));
            output.WriteLine($"{stage}: {strings.Acknowledged} strings, {collections.Acknowledged} elements, "
                + $"{rows.Acknowledged.Length} rows and {documents.Counts.Sum()} documents are acknowledged");
        }
    }

    private static async Task StartAsync(ThreeNodes cluster, Member node, string? program)
    {
        node.Program = program;
        var ready = node.StartAsync();
        await Poll.UntilAsync($"{node.Name} is ready or refused", () => ready.IsCompleted || cluster.All.Any(Refuses));
        Assert.False(cluster.All.Any(Refuses), "the builds refuse each other");
        await ready;
        await cluster.IsWholeUnderLoadAsync();
    }

    /// <summary>Restarts the node, whose next build lacks the cluster's level.</summary>
    private static async Task AssertShutOutAsync(Member node, string pattern)
    {
        await StopAsync(node);
        Assert.Equal(2, await node.Start().ExitCodeAsync());
        string line = Assert.Single(node.Process!.Errors, line => line.StartsWith("cluster: ", StringComparison.Ordinal));
        Assert.Matches(pattern, line);
    }

    private async Task RaiseAsync(ThreeNodes cluster)
    {
        var clock = Stopwatch.StartNew();
        using (var client = cluster.All[0].Connect())
        {
            // The feature levels of a node that has just restarted may not be known yet.
            await Poll.UntilAsync(
                "the level is raised",
                async () => await client.CallAsync("CLUSTER", "LEVEL", "RAISE") is { IsOk: false } refusal ? refusal.ToString() : null);
        }

        output.WriteLine($"raised within {clock.ElapsedMilliseconds} ms");
        foreach (var node in cluster.All)
            await Poll.UntilAsync(
                $"{node.Name} is at the new level", async () => (await node.TopologyAsync()).Level == HighestLevel ? null : "not yet");
    }

    private static bool Refuses(Member node) =>
        node.Process!.Output.Concat(node.Process.Errors).Any(line => line.Contains(Refusal, StringComparison.Ordinal));
}
