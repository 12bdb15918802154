using System.Net;
using Cluster.Node.Configuration;
using Cluster.Scenarios.Harness;
using Cluster.Server.Api.ClusterConfig;
using Cluster.Server.Api.Status;
using Cluster.Server.Settings;
using Cluster.Server.Tests.Settings;
using Xunit;
using static Cluster.Node.Tests.Start.StartedNode;

namespace Cluster.Node.Tests.Start;

/// <summary>Nodes whose files disagree, with a set of defaults and without.</summary>
[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class ClusterSettingsTests
{
    private const string Password = "cluster.resp.password=p";

    /// <summary>Two nodes are enough, and a busy machine starts no election.</summary>
    private static readonly string[] Usual = ["cluster.replicas=2", "cluster.election-timeout=3s", "cluster.write-timeout=30s"];

    [Fact]
    public async Task Under_the_set_a_node_with_another_value_for_every_setting_acts_on_none_and_names_each()
    {
        var others = OtherValues.For(SettingsLoader.Load([], ["cluster.defaults=0.5", .. Usual], dataDir: null));
        using var first = new StartedNode("first", ["start", .. Defining([Password, .. Usual])]) { Password = "p" };
        using var odd = new StartedNode("odd", ["node", .. Defining([first.Seed, .. Definitions(others)])]) { Password = "p" };
        await first.StartAsync();
        await first.CallAsync("SET", "k", "v");
        await odd.StartAsync();

        string said = await UntilAsync(first, status => status is { Shards: [{ InService: 2 }], Advice: not null });
        Assert.All(others.Keys, key => Assert.Contains($"odd: its configuration has {key} = ", said));
        Assert.All(others.Keys, key => Assert.Contains($"its configuration has {key} = ", odd.Log));
        Assert.All((await ConfigAsync(odd)).Settings, row => Assert.Empty(row.Differing));
        Assert.Equal("OK", await first.CallAsync("CLUSTER", "TRANSFER", "0", "odd"));
        Assert.Equal("v", await odd.CallAsync("GET", "k"));
        Assert.False(Path.Exists(others["cluster.archive.url"]));
        odd.Password = "";
        Assert.StartsWith("-NOAUTH", await odd.CallAsync("GET", "k"));
        Assert.Equal(HttpStatusCode.Unauthorized, await HttpAsync(odd, "/api/status"));
    }

    [Fact]
    public async Task Without_the_set_every_differing_setting_is_an_alarm_or_advice()
    {
        var others = OtherValues.For(SettingsLoader.Load([], Usual, dataDir: null));
        using var archive = new Folder();
        others["cluster.archive.url"] = archive.Path;
        // The cluster spreads the one by itself, and the other does not go with the standalone identity.
        others.Remove("cluster.shared-config");
        others.Remove("cluster.routing");
        using var first = new StartedNode("first", ["node", .. Defining(Usual)]);
        using var odd = new StartedNode("odd", ["node", .. Defining([first.Seed, Password, .. Definitions(others)])]);
        await first.StartAsync();
        await odd.StartAsync();

        string said = await UntilAsync(first, status => status.Alarms.Where(IsLack).DistinctBy(alarm => alarm.Split(':')[0]).Count() == 2);
        Assert.All(others.Keys, key => Assert.Matches($"{key} differs|it lacks the {key} of", said));
        Assert.Contains("first: it lacks the cluster.resp.password of odd", said);
        Assert.Contains("odd: it lacks the cluster.fsync of first", said);
        Assert.Equal(HttpStatusCode.OK, await HttpAsync(first, "/health/ready"));
        Assert.Contains("lacks the", (await first.TryVerbAsync("config", "adopt", "0.5")).Output);
    }

    [Fact]
    public async Task An_existing_cluster_adopts_the_set_keeps_its_shards_and_then_changes_settings_once_for_all_nodes()
    {
        using var first = new StartedNode("first", ["node", .. Defining([Password, "cluster.down-after=9s", .. Usual])]) { Password = "p" };
        using var second = new StartedNode("second", ["node", .. Defining([Password, first.Seed, .. Usual])]) { Password = "p" };
        await first.StartAsync();
        await second.StartAsync();
        await UntilAsync(first, status => status.Alarms is [] && status.Shards.All(shard => shard.InService == 2));
        await first.CallAsync("SET", "k", "v");
        Assert.Contains("stores no settings", await first.CallAsync("CONFIG", "SET", "cluster.down-after", "7s"));

        string preview = await first.VerbAsync("config", "adopt", "0.5", "--dry-run");
        Assert.Matches(@"down-after +5s +9s +second", preview);
        Assert.Matches(@"http.require-credentials +off +auto +first, second", preview);
        Assert.Equal("", (await ConfigAsync(second)).Defaults);
        await first.VerbAsync("config", "adopt", "0.5");

        Assert.Contains("expected more than", (await second.TryVerbAsync("config", "set", "write-timeout", "1s")).Output);
        Assert.Contains("belongs to each node", (await second.TryVerbAsync("config", "set", "memory-limit", "1GiB")).Output);
        Assert.Contains("first, second", await second.VerbAsync("config", "set", "down-after=7000ms", "cluster.maxmemory", "1g"));
        Assert.Equal($"[maxmemory, {1 << 30}]", await first.CallAsync("CONFIG", "GET", "maxmemory"));
        Assert.Equal("[cluster.down-after, 7s]", await first.CallAsync("CONFIG", "GET", "cluster.down-*"));
        foreach (var node in (StartedNode[])[second, first])
        {
            await node.StopAsync();
            await node.StartAsync();
        }

        string said = await UntilAsync(second, status => status.Alarms is [] && status.Shards.Length == 3);
        Assert.StartsWith("first: its configuration has cluster.down-after = 9s, which has no effect", said);
        Assert.All((await ConfigAsync(second)).Settings, row => Assert.Empty(row.Differing));
        Assert.Equal(("cluster", "v"), (await second.VerbAsync("config", "get", "identity"), await second.CallAsync("GET", "k")));
        Assert.Equal(HttpStatusCode.Unauthorized, await HttpAsync(second, "/api/status"));
        Assert.Contains("--lose-copies", (await first.TryVerbAsync("drain", "second")).Output);
        Assert.Contains("second is empty", await first.VerbAsync("drain", "second", "--lose-copies"));
    }

    [Fact]
    public async Task A_node_that_has_missed_a_change_of_settings_serves_only_with_the_new_ones()
    {
        using var first = new StartedNode("first", ["start", .. Defining(Usual[1..])]);
        using var second = new StartedNode("second", ["node", .. Defining([first.Seed])]);
        using var away = new StartedNode("away", ["node", .. Defining([first.Seed])]);
        foreach (var node in (StartedNode[])[first, second, away]) await node.StartAsync();
        await UntilAsync(first, status => status is { Alarms: [], Shards: [{ InService: 3 }] });
        await away.StopAsync();
        using var archive = new Folder();
        Assert.Contains("the archive is not encrypted", await first.VerbAsync("config", "set", "archive.url", archive.Path));

        await away.StartAsync();
        var row = Array.Find((await ConfigAsync(away)).Settings, one => one.Key == Protection.ArchiveKey)!;
        Assert.Equal(["first", "second"], row.Differing.Order());
    }

    [Fact]
    public async Task A_promotion_ends_the_stale_reads_of_a_reader_also_on_its_open_connections()
    {
        using var first = new StartedNode("first", ["node", "--standalone", .. Defining(Usual)]);
        string[] ofReader = [first.Seed, "cluster.role=reader", "cluster.resp.readonly=on", "cluster.balance-leaders-after=0s", .. Usual];
        using var reader = new StartedNode("reader", ["node", "--standalone", .. Defining(ofReader)]);
        await first.StartAsync();
        await reader.StartAsync();
        using var open = RespClient.Connect(reader.Port);
        Assert.StartsWith("-READONLY", $"{await open.CallAsync("SET", "k", "v")}");
        await first.VerbAsync("role", "reader", "voter");
        await UntilAsync(reader, status => status.Shards[0].InService == 2 && status.Nodes.All(node => node.Role is null));
        await first.CallAsync("CLUSTER", "TRANSFER", "0", "first");

        using var writer = RespClient.Connect(first.Port);
        for (int i = 0; i < 200; i++)
            Assert.Equal((await writer.AnswerAsync("INCR", "count")).Text, (await open.AnswerAsync("GET", "count")).Text);
    }

    private static bool IsLack(string alarm) => alarm.Contains(": it lacks the ", StringComparison.Ordinal);

    private static IEnumerable<string> Definitions(Dictionary<string, string> values) => values.Select(one => $"{one.Key}={one.Value}");

    private static async Task<ConfigDocument> ConfigAsync(StartedNode node) =>
        ApiJson.Read<ConfigDocument>(System.Text.Encoding.UTF8.GetBytes(await node.VerbAsync("config", "--json")));

    /// <summary>Returns the alarms and the advice.</summary>
    private static async Task<string> UntilAsync(StartedNode node, Func<ClusterStatus, bool> holds)
    {
        var status = await node.StatusAsync(holds);
        return string.Join('\n', [.. status.Alarms, .. status.Advice ?? []]);
    }

    private static async Task<HttpStatusCode> HttpAsync(StartedNode node, string path)
    {
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var reply = await client.GetAsync($"http://127.0.0.1:{node.HttpPort}{path}");
        return reply.StatusCode;
    }
}
