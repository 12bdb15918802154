using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>The usual client libraries, all at once on three nodes. Plain clients connect to the first node.</summary>
[Trait("Tier", "3"), Trait("Needs", "clients redis")]
public sealed class ClientLibraryScenarios(ITestOutputHelper output) : IDisposable
{
    /// <summary>The interpreter that sees the system's packages.</summary>
    private const string Python = "/usr/bin/python3";

    private readonly List<LibrarySession> _sessions = [];

    public static TheoryData<string> Routings => Scale.Long ? new("forward", "redirect") : new("forward");

    [Theory]
    [MemberData(nameof(Routings))]
    public async Task Clients_use_all_leaders_count_keys_once_and_lose_nothing_when_a_leader_is_killed(string routing)
    {
        // No leader may move while each node's commands are counted, although nine starting clients keep the machine busy.
        using var cluster = new ThreeNodes(
            Member.OlderDefaults, $"cluster.routing={routing}", "cluster.balance-leaders-after=0", "cluster.election-timeout=3s",
            "cluster.write-timeout=10s");
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        foreach (var (shard, node) in cluster.All.Index())
        {
            using var client = node.Connect();
            Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "TRANSFER", $"{shard}", node.Name)).Text);
        }

        await Poll.UntilAsync("each node leads one shard", async () =>
            await cluster.All[0].TopologyAsync() is var topology && cluster.All.All(node => topology.LedBy(node.Name) == 1) ? null : "no");
        Connect([.. cluster.All.Select(node => node.RespPort)], withPlain: routing == "forward");
        long terms = await TermsAsync(cluster.All[0]);
        foreach (var session in _sessions) await CheckSpreadAsync(cluster, session);
        await CheckCountsAsync(cluster.All[0], terms);

        await UnderLoadAsync("a leader is killed and stays away", async () =>
        {
            await cluster.All[1].KillAsync();
            await cluster.IsLedByTheLivingAsync();
        });
        string[] written = [.. _sessions.SelectMany(session => session.Acknowledged)];
        await Task.WhenAll(_sessions.Select(async session => Assert.Empty(written.Except((await session.Library.ListAsync()).Keys))));

        await cluster.MakeWholeAsync();
        await UnderLoadAsync("the first node, also a leader, is killed and restarted", async () =>
        {
            await cluster.All[0].KillAsync();
            await cluster.All[0].StartAsync();
            await cluster.IsWholeUnderLoadAsync();
        });

        written = [.. _sessions.SelectMany(session => session.Acknowledged)];
        using var reader = cluster.All[2].Connect();
        Assert.Equal(written, (await reader.AnswerAsync(["MGET", .. written])).Items!.Select(value => value.Text));
        output.WriteLine($"{routing}: all {written.Length} acknowledged writes were read back");
    }

    [Fact]
    public async Task Sentinel_clients_reach_another_node_each_time_theirs_is_killed()
    {
        using var cluster = new ThreeNodes(Member.OlderDefaults, "cluster.identity=standalone", "cluster.balance-leaders-after=0");
        int[] ports = [Ports.Take(), Ports.Take(), Ports.Take()];
        foreach (var (node, port) in cluster.All.Zip(ports)) node.OwnDefinitions.Add($"cluster.sentinel.port={port}");
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        string sentinels = string.Join(',', ports.Select(port => $"127.0.0.1:{port}"));
        _sessions.Add(new LibrarySession("StackExchange.Redis", new StackExchangeClient($"{sentinels},serviceName=mymaster")));
        _sessions.Add(new LibrarySession("ioredis", new ScriptedClient("node", "session.js", "ioredis-sentinel", ports)));
        _sessions.Add(new LibrarySession("redis-py", new ScriptedClient(Python, "session.py", "sentinel", ports)));

        for (int kills = 0; kills < (Scale.Long ? 10 : 3); kills++)
        {
            await cluster.MakeWholeAsync();
            string? leader = (await cluster.LedTopologyAsync()).Shards[0].Leader;
            int master = Array.FindIndex(cluster.All, node => node.Name == leader);
            using var events = RespClient.Connect(ports[(master + 1) % 3]);
            await events.CallAsync("SUBSCRIBE", "+switch-master");
            await UnderLoadAsync($"{leader} is killed", cluster.All[master].KillAsync);
            Assert.Matches(@"^mymaster( 127\.0\.0\.1 \d+){2}$", (await events.ReceiveAsync()).Items![2].Text);
        }

        string[] written = [.. _sessions.SelectMany(session => session.Acknowledged)];
        using var reader = cluster.Living.First().Connect();
        Assert.Equal(written, (await reader.AnswerAsync(["MGET", .. written])).Items!.Select(value => value.Text));
    }

    public void Dispose() => _sessions.ForEach(session => session.Dispose());

    private void Connect(int[] ports, bool withPlain)
    {
        void Add(string name, IClientLibrary library) => _sessions.Add(new LibrarySession(name, library));
        string nodes = string.Join(',', ports.Select(port => $"127.0.0.1:{port}"));
        Add("StackExchange.Redis cluster", new StackExchangeClient($"{nodes},name=session:per-node"));
        Add("ioredis cluster", new ScriptedClient("node", "session.js", "ioredis-cluster", ports));
        Add("redis-py cluster", new ScriptedClient(Python, "session.py", "cluster", ports));
        Add("redis-cli", new RedisCli(ports[0]));
        if (!withPlain) return;
        Add("StackExchange.Redis", new StackExchangeClient($"127.0.0.1:{ports[0]},$CLUSTER="));
        Add("node-redis 4", new ScriptedClient("node", "session.js", "redis4", ports));
        Add("node-redis 5", new ScriptedClient("node", "session.js", "redis5", ports));
        Add("ioredis", new ScriptedClient("node", "session.js", "ioredis", ports));
        Add("redis-py", new ScriptedClient(Python, "session.py", "plain", ports));
    }

    private async Task CheckSpreadAsync(ThreeNodes cluster, LibrarySession session)
    {
        Assert.True(await session.WriteAsync(20), $"{session.Name} cannot write");
        if (!session.IsCluster) return;
        long[] before = [.. cluster.All.Select(SetsAt)];
        Assert.True(await session.WriteAsync(300), $"{session.Name} cannot write");
        long[] sets = [.. cluster.All.Select((node, i) => SetsAt(node) - before[i])];
        output.WriteLine($"| {session.Name} | SETs by node: {string.Join(", ", sets)} |");
        Assert.All(sets, count => Assert.InRange(count, 80, 120));
    }

    private static long SetsAt(Member node)
    {
        using var connection = new RawConnection(node.RespPort);
        return connection.Call("INFO", "commandstats").Split("cmdstat_set:calls=") is [_, var rest] ? long.Parse(rest.Split(',')[0]) : 0;
    }

    private static async Task<long> TermsAsync(Member node) => (await node.TopologyAsync()).Shards.Sum(shard => shard.Term);

    private async Task CheckCountsAsync(Member node, long termsWhenEmpty)
    {
        string[] written = [.. _sessions.SelectMany(session => session.Acknowledged).Order(StringComparer.Ordinal)];
        foreach (var session in _sessions)
        {
            var (size, keys) = await session.Library.ListAsync();

            // No node counts a shard's keys during an election.
            if (size != written.Length && await TermsAsync(node) != termsWhenEmpty)
            {
                await Poll.UntilAsync("DBSIZE is right after an election", async () =>
                {
                    (size, keys) = await session.Library.ListAsync();
                    return size == written.Length ? null : $"{size}";
                });
            }

            output.WriteLine($"| {session.Name} | {written.Length} keys: DBSIZE {size}, SCAN {keys.Length} |");
            Assert.Equal(written.Length, size);
            // SCAN may repeat keys after an election, which a busy machine can cause.
            bool mayRepeat = await TermsAsync(node) != termsWhenEmpty;
            Assert.Equal(written, (mayRepeat ? keys.Distinct() : keys).Order(StringComparer.Ordinal));
        }

        using var unnamed = await StackExchange.Redis.ConnectionMultiplexer.ConnectAsync($"127.0.0.1:{node.RespPort}");
        Assert.Empty(written.Except(unnamed.GetServer("127.0.0.1", node.RespPort).Keys().Select(key => key.ToString())));

        using var tool = new RedisCli(node.RespPort);
        Assert.Contains($" {written.Length} keys in 3 ", await tool.RunAsync("--cluster", "info", $"127.0.0.1:{node.RespPort}"));
    }

    private async Task UnderLoadAsync(string title, Func<Task> fault)
    {
        int[] before = [.. _sessions.Select(session => session.Acknowledged.Count)];
        async Task StrikeAsync()
        {
            await Poll.UntilAsync("all clients write", () => _sessions.Zip(before).All(one => one.First.Acknowledged.Count > one.Second));
            await fault();
        }

        var striking = StrikeAsync();
        string[] rows = await Task.WhenAll(_sessions.Select(session => session.WriteThroughAsync(striking)));
        await striking;
        output.WriteLine($"{title}:\n{string.Join('\n', rows)}");
    }
}
