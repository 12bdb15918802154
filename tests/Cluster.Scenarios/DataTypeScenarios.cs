using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Harness;
using Cluster.Storage.Tests.Archive;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>All data types beside Valkey. CLUSTER_PEER names another server program.</summary>
public class DataTypeScenarios(ITestOutputHelper output)
{
    private const int CommandsPerSeed = 5000;

    /// <summary>Commands whose replies have no defined order.</summary>
    private static readonly string[] Unordered =
        ["HGETALL", "HKEYS", "HVALS", "HRANDFIELD", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "SPOP", "SRANDMEMBER", "KEYS"];

    [ToolFact("valkey-server")]
    public async Task Random_commands_on_all_types_get_the_replies_of_Valkey()
    {
        using var cluster = new ThreeNodes("cluster.shards=1", "cluster.election-timeout=5s", "cluster.write-timeout=15s");
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        int port = Ports.Take();
        using var folder = new Folder();
        string program = Environment.GetEnvironmentVariable("CLUSTER_PEER") ?? "valkey-server";
        using var peer = new ChildProcess(program, "--bind", "127.0.0.1", "--port", $"{port}", "--save", "", "--dir", folder.Path);
        await Poll.UntilAsync("the peer is ready", async () => (await peer.LineAsync()).Contains("Ready to accept") ? null : "starting");
        var differences = new List<string>();
        int seeds = Scale.Long ? 200 : 8;
        for (int seed = 1; seed <= seeds; seed++) Compare(seed, port, cluster.All[seed % 3].RespPort, differences);
        output.WriteLine($"{seeds * CommandsPerSeed} commands, {differences.Count} differences");
        Assert.True(differences.Count == 0, string.Join('\n', differences.GroupBy(text => text.Split(' ')[0]).SelectMany(all => all.Take(3))));
    }

    /// <summary>Odd seeds speak RESP3.</summary>
    private static void Compare(int seed, int peerPort, int port, List<string> differences)
    {
        var random = new Random(seed);
        var generator = new TypeCommandGenerator(random);
        using RawConnection peer = new(peerPort), here = new(port);
        foreach (var connection in (RawConnection[])[peer, here])
        {
            Assert.Contains("proto", connection.Call("HELLO", $"{2 + seed % 2}"));
            Assert.Equal("+OK", connection.Call("FLUSHALL"));
        }

        for (int sent = 0, before = differences.Count; sent < CommandsPerSeed && differences.Count == before;)
        {
            int count = Math.Min(random.Next(1, 60), CommandsPerSeed - sent);
            string[][] pipeline = [.. Enumerable.Range(0, count).Select(_ => generator.Next())];
            sent += count;
            peer.Send(pipeline);
            here.Send(pipeline);
            foreach (string[] command in pipeline)
            {
                string expected = Normal(command, peer.Receive()), actual = Normal(command, here.Receive());
                if (expected != actual && differences.Count == before)
                    differences.Add($"{Cut(string.Join(' ', command))} (seed {seed})\n  peer: {Cut(expected)}\n  here: {Cut(actual)}");
            }
        }
    }

    private static string Normal(string[] command, string reply) =>
        Unordered.Contains(command[0]) ? string.Join('|', reply.Split('|').Order(StringComparer.Ordinal)) : reply;

    private static string Cut(string text) => text.Length <= 300 ? text : $"{text[..200]}…{text[^100..]}";
}
