using System.Globalization;
using System.Text.RegularExpressions;
using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios;

[Trait("Tier", "3")]
public class CacheScenarios
{
    private const int Bound = 1 << 20;

    /// <summary>With one replica, a leader knows the other shards only from the reports of their nodes.</summary>
    [Theory, InlineData(1, 3), InlineData(3, 3), InlineData(3, 1)]
    public async Task Three_nodes_keep_the_stored_bound_and_a_used_key_also_after_a_crash(int replicas, int shards)
    {
        using var cluster = new ThreeNodes(
            $"cluster.replicas={replicas}", $"cluster.shards={shards}", "cluster.maxmemory=2kB", "cluster.maxmemory-policy=allkeys-lfu");
        await cluster.StartAsync();
        using (var admin = cluster.All[1].Connect()) Assert.True((await admin.AnswerAsync("CONFIG", "SET", "maxmemory", $"{Bound}")).IsOk);
        foreach (var node in cluster.All) await Poll.UntilAsync("each node has the new bound", () => OtherBoundAsync(node));
        for (int round = 0; round < 2; round++)
        {
            using var client = cluster.All[0].Connect();
            string keys = (await client.AnswerAsync("DBSIZE")).Text;
            Assert.InRange(int.Parse(keys, CultureInfo.InvariantCulture), 90 * round, 110 * round);
            for (int use = 0; use < 200; use++) await client.AnswerAsync("SET", "used", "value");
            for (int key = 0; key < 150; key++)
                Assert.Equal("1", (await client.AnswerAsync("HSET", $"{round}:{key}", "field", new string('v', 10_000))).Text);
            foreach (var node in cluster.All) await Poll.UntilAsync("the data fills the bound", () => MisfitAsync(node));

            // INFO adds up reports, which may be late or count evictions that a crash would undo. DBSIZE waits for their commit.
            await Poll.UntilAsync("the evictions are committed", async () =>
                int.Parse((await client.AnswerAsync("DBSIZE")).Text, CultureInfo.InvariantCulture) is > 110 and var n ? $"{n} keys" : null);
            Assert.Equal("value", (await client.AnswerAsync("GET", "used")).Text);
            if (round > 0) return;
            var leader = await cluster.LeaderOfMostAsync();
            await leader.KillAsync();
            await leader.StartAsync();
        }
    }

    [Fact]
    [Trait("Needs", "redis redis-exporter")]
    public async Task Redis_cli_finds_the_hot_key_and_the_exporter_has_every_metric_of_its_dashboard()
    {
        string package = Environment.GetEnvironmentVariable("CLUSTER_REDIS_EXPORTER") + "/usr";
        using var folder = new Folder();
        using var node = new Member("node-1", folder.Path, 0);
        await node.StartAsync();
        using var client = node.Connect();
        foreach (string key in new[] { "cold", "hot", "mild" }) await client.AnswerAsync("SET", key, "v");
        await client.AnswerAsync(["MGET", "missing", .. Enumerable.Repeat("hot", 500)]);
        using var cli = new ChildProcess("redis-cli", "-h", "127.0.0.1", "-p", $"{node.RespPort}", "--hotkeys");
        Assert.Equal("hot", Regex.Match(await cli.FinishAsync(), "keyname: \"?(\\w+)").Groups[1].Value);

        string address = $"127.0.0.1:{Ports.Take()}", metrics = "";
        using var exporter = new ChildProcess(
            $"{package}/bin/prometheus-redis-exporter", $"-redis.addr=127.0.0.1:{node.RespPort}", $"-web.listen-address={address}");
        await Poll.UntilAsync("the exporter listens", async () =>
        {
            using var curl = new ChildProcess("curl", "-sS", "--noproxy", "*", $"http://{address}/metrics");
            return (metrics = await curl.FinishAsync()).Contains("\nredis_up 1") ? null : metrics;
        }, Poll.Seldom);
        string dashboard =
            File.ReadAllText($"{package}/share/doc/prometheus-redis-exporter/examples/grafana_prometheus_redis_dashboard.json");
        string[] queried = [.. Regex.Matches(dashboard, "redis_\\w+(?=\\{)").Select(match => match.Value)];
        Assert.Contains("redis_evicted_keys_total", queried);
        Assert.All(queried, name => Assert.Matches($"\n{name}[ {{]", metrics));
        Assert.Contains("\nredis_keyspace_hits_total 500\n", metrics);
        Assert.Contains("\nredis_keyspace_misses_total 1\n", metrics);
    }

    private static async Task<string?> OtherBoundAsync(Member node)
    {
        using var client = node.Connect();
        string bound = Regex.Match((await client.AnswerAsync("INFO", "memory")).Text, @"\bmaxmemory:(\d+)").Groups[1].Value;
        return bound == $"{Bound}" ? null : $"{node.Name} has {bound}";
    }

    private static async Task<string?> MisfitAsync(Member node)
    {
        using var client = node.Connect();
        string used = Regex.Match((await client.AnswerAsync("INFO", "memory")).Text, @"used_memory:(\d+)").Groups[1].Value;
        return long.Parse(used, CultureInfo.InvariantCulture) is > Bound / 10 * 9 and <= Bound ? null : $"{node.Name} has {used} bytes";
    }
}
