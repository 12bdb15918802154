using System.Net;
using Cluster.Scenarios.Harness;
using Cluster.Server.Api.Administration;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Settings;
using Cluster.Server.Tests.Settings;
using Xunit;
using static Cluster.Node.Tests.Launching.StartedNode;

namespace Cluster.Node.Tests.Launching;

/// <summary>Nodes whose files disagree with each other, or with what their cluster stores.</summary>
[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class ClusterSettingsTests
{
    private const string Password = "cluster.resp.password=p";

    /// <summary>Two nodes are enough, and a busy machine starts no election.</summary>
    private static readonly string[] Usual = ["cluster.replicas=2", "cluster.election-timeout=3s", "cluster.write-timeout=30s"];

    [Fact]
    public async Task A_node_with_another_value_for_every_setting_acts_on_none_and_names_each()
    {
        var others = OtherValues.For(SettingsLoader.Load([], Usual, dataDir: null));
        using var first = new StartedNode("first", ["start", .. Defining([Password, .. Usual])]) { Password = "p" };
        using var odd = new StartedNode("odd", ["start", .. Defining([first.Seed, .. Definitions(others)])]) { Password = "p" };
        await first.StartAsync();
        await first.CallAsync("SET", "k", "v");
        await odd.StartAsync();

        string said = await UntilAsync(first, status => status is { Shards: [{ InService: 2 }], Advice: not null });
        Assert.All(others.Keys, key => Assert.Matches($"odd( ignores a setting)?: its configuration has {key} = ", said));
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
    public async Task A_changed_password_ends_the_old_one_before_any_client_is_served_and_an_unchanged_one_undoes_no_command()
    {
        using var node = new StartedNode("one", "start") { More = Defining(Password), Password = "p" };
        await node.StartAsync();
        await node.CallAsync("SET", "k", "v");
        Assert.Equal(HttpStatusCode.Unauthorized, await HttpAsync(node, "/api/buckets/people/documents/1"));
        await node.StopAsync();

        node.More = Defining("cluster.resp.password=second");
        await node.StartAsync();
        Assert.StartsWith("-NOAUTH", await node.CallAsync("GET", "k"));
        node.Password = "second";
        Assert.Equal("OK", await node.CallAsync("CONFIG", "SET", "requirepass", "third"));
        await node.StopAsync();

        await node.StartAsync();
        Assert.StartsWith("-NOAUTH", await node.CallAsync("GET", "k"));
        await node.StopAsync();

        await node.RefusesAsync("and so has the cluster", Defining("cluster.resp.password=fourth"));
        await node.StartAsync();
        node.Password = "third";
        Assert.Equal("v", await node.CallAsync("GET", "k"));
    }

    [Fact]
    public async Task A_change_of_the_ACL_file_reaches_the_users_that_the_founder_has_stored()
    {
        using var folder = new Folder();
        string file = Path.Combine(folder.Path, "users.acl");
        await File.WriteAllLinesAsync(file, ["user stays on >old ~* +get", "user goes on >p ~* +get"]);
        using var first = new StartedNode("first", ["start", .. Defining([$"cluster.resp.acl-file={file}", .. Usual])]);
        using var second = new StartedNode("second", ["start", .. Defining([first.Seed])]);
        await first.StartAsync();
        await second.StartAsync();
        Assert.Equal("OK", await second.CallAsync("AUTH", "goes", "p"));

        await File.WriteAllLinesAsync(file, ["user stays on >new ~* +get"]);
        Assert.Equal("OK", await first.CallAsync("ACL", "LOAD"));
        Assert.StartsWith("-WRONGPASS", await first.CallAsync("AUTH", "goes", "p"));
        await Poll.UntilAsync("the other node has both changes", async () =>
            await second.CallAsync("ACL", "USERS") is var users && users == "[default, stays]" ? null : users);
        Assert.StartsWith("-WRONGPASS", await second.CallAsync("AUTH", "stays", "old"));
        Assert.Equal("OK", await second.CallAsync("AUTH", "stays", "new"));
    }

    [Fact]
    public async Task A_line_that_stays_in_a_file_brings_no_deleted_user_back_and_a_disputed_one_holds_up_a_restart()
    {
        using var folder = new Folder();
        string file = Path.Combine(folder.Path, "users.acl");
        await File.WriteAllLinesAsync(file, ["user gone on >p ~* +get", "user app on >first"]);
        using var node = new StartedNode("one", ["start", .. Defining($"cluster.resp.acl-file={file}")]);
        await node.StartAsync();
        Assert.Equal("1", await node.CallAsync("ACL", "DELUSER", "gone"));
        Assert.StartsWith("-WRONGPASS", await node.CallAsync("AUTH", "gone", "p"));
        await node.StopAsync();
        await node.StartAsync();
        Assert.StartsWith("-WRONGPASS", await node.CallAsync("AUTH", "gone", "p"));

        Assert.Equal("OK", await node.CallAsync("ACL", "SETUSER", "app", "resetpass", ">second"));
        await File.WriteAllLinesAsync(file, ["user gone on >new ~* +get", "user app on >third"]);
        Assert.Contains("and so has the cluster", await node.CallAsync("ACL", "LOAD"));
        Assert.Equal(("OK", "OK"), (await node.CallAsync("AUTH", "gone", "new"), await node.CallAsync("AUTH", "app", "second")));
        var (code, output) = await node.TryVerbAsync("restart");
        Assert.True(code != 0 && (output + node.VerbErrors).Contains("and so has the cluster"), $"code {code}: {output}");
    }

    [Fact]
    public async Task A_setting_is_checked_and_changed_once_for_all_nodes()
    {
        using var first = new StartedNode("first", ["start", .. Defining(["cluster.down-after=9s", .. Usual])]);
        using var second = new StartedNode("second", ["start", .. Defining([first.Seed])]);
        await first.StartAsync();
        await second.StartAsync();
        await UntilAsync(first, status => status is { Alarms: [], Shards: [{ InService: 2 }] });

        await second.VerbRefusesAsync("expected more than", "config", "set", "write-timeout", "1s");
        await second.VerbRefusesAsync("belongs to each node", "config", "set", "memory-limit", "1GiB");
        await second.VerbRefusesAsync("no longer a setting", "config", "set", "shared-config", "off");
        Assert.Equal("OK", await first.CallAsync("SET", "large", new string('v', 100_000)));
        await first.VerbRefusesAsync("Check the unit", "config", "set", "maxmemory", "512B", "maxmemory-policy", "allkeys-lru");
        await second.VerbAsync("config", "set", "maxmemory", "512B");
        await second.VerbRefusesAsync("Check the unit", "config", "set", "maxmemory-policy", "allkeys-lru");
        Assert.Contains("first, second", await second.VerbAsync("config", "set", "down-after=7000ms", "cluster.maxmemory", "1g"));
        Assert.Equal($"[maxmemory, {1 << 30}]", await first.CallAsync("CONFIG", "GET", "maxmemory"));
        Assert.Equal("[cluster.down-after, 7s]", await first.CallAsync("CONFIG", "GET", "cluster.down-*"));
        foreach (var node in (StartedNode[])[second, first])
        {
            await node.StopAsync();
            await node.StartAsync();
        }

        string said = await UntilAsync(second, status => status is { Alarms: [], Advice: not null });
        Assert.StartsWith("first ignores a setting: its configuration has cluster.down-after = 9s, which has no effect", said);
        Assert.All((await ConfigAsync(second)).Settings, row => Assert.Empty(row.Differing));
        Assert.Contains("--lose-copies", (await first.TryVerbAsync("drain", "second")).Output);
        Assert.Contains("second is empty", await first.VerbAsync("drain", "second", "--lose-copies"));
    }

    [Fact]
    public async Task A_node_that_has_missed_a_change_of_settings_serves_only_with_the_new_ones()
    {
        using var first = new StartedNode("first", ["start", .. Defining(Usual[1..])]);
        using var second = new StartedNode("second", ["start", .. Defining([first.Seed])]);
        using var away = new StartedNode("away", ["start", .. Defining([first.Seed])]);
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
        using var first = new StartedNode("first", ["start", "--standalone", .. Defining(Usual)]);
        string[] ofReader = [first.Seed, "cluster.role=reader", "cluster.resp.readonly=on", "cluster.balance-leaders-after=0s", .. Usual];
        using var reader = new StartedNode("reader", ["start", "--standalone", .. Defining(ofReader)]);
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
