using System.Text.RegularExpressions;
using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Harness;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>All data types beside Valkey. CLUSTER_PEER names another server program.</summary>
[Trait("Tier", "2"), Trait("Needs", "valkey")]
public class DataTypeScenarios(ITestOutputHelper output)
{
    private const int CommandsPerSeed = 5000;

    /// <summary>Commands whose replies have no defined order.</summary>
    private static readonly string[] Unordered =
        ["HGETALL", "HKEYS", "HVALS", "HRANDFIELD", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "SPOP", "SRANDMEMBER", "KEYS"];

    private static readonly string? OtherPeer = Environment.GetEnvironmentVariable("CLUSTER_PEER");

    /// <summary>Valkey has reworded two errors; ours are those of Redis 7.2. A score of -0 reads as 0 here.</summary>
    private static readonly (string Valkey, string Redis)[] Rewordings =
    [
        (@"\$2\|-0(?=\||$)", "$$1|0"),
        (@",-0(?=\||$)", ",0"),
        (@"ERR member \S* does not exist", "ERR could not decode requested zset member"),
        ("ERR Command arguments must", "ERR Lua redis lib command arguments must"),
    ];

    [Fact]
    public async Task Random_commands_on_all_types_get_the_replies_of_Valkey()
    {
        using var cluster = ThreeNodes.Patient();
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        int port = Ports.Take();
        using var folder = new Folder();
        string program = OtherPeer ?? "valkey-server";
        using var peer = new ChildProcess(program, "--bind", "127.0.0.1", "--port", $"{port}", "--save", "", "--dir", folder.Path);
        await Poll.UntilAsync("the peer is ready", async () => (await peer.LineAsync()).Contains("Ready to accept") ? null : "starting");
        var differences = new List<string>();
        int seeds = Scale.Long ? 200 : Loops.Of(8);
        for (int seed = 1; seed <= seeds; seed++) Compare(seed, port, cluster.All[seed % 3].RespPort, differences);
        output.WriteLine($"{seeds * CommandsPerSeed} commands, {differences.Count} differences");
        var samples = differences.GroupBy(text => text.Split(' ')[0]).SelectMany(ofCommand => ofCommand.Take(4));
        Assert.True(differences.Count == 0, string.Join('\n', samples));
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

        bool haveDiverged = false;
        for (int sent = 0; sent < CommandsPerSeed && !haveDiverged;)
        {
            int count = Math.Min(random.Next(1, 60), CommandsPerSeed - sent);
            string[][] pipeline = [.. Enumerable.Range(0, count).Select(_ => generator.Next())];
            sent += count;
            peer.Send(pipeline);
            here.Send(pipeline);
            foreach (string[] command in pipeline)
            {
                string expected = Normal(command, peer.Receive()), actual = Normal(command, here.Receive());
                if (expected == actual || haveDiverged || (OtherPeer is null && HasChangedInValkey(command, expected, actual))) continue;
                differences.Add($"{Cut(string.Join(' ', command))} (seed {seed})\n  peer: {Cut(expected)}\n  here: {Cut(actual)}");
                haveDiverged = expected[0] != '-' || actual[0] != '-';
            }
        }
    }

    /// <summary>Reads that Valkey 9 answers otherwise than Redis 7.2. A run beside Redis 7.2 compares them too.</summary>
    private static bool HasChangedInValkey(string[] command, string expected, string actual) => command[0] switch
    {
        // It checks the arguments before the key, and accepts a range without an end.
        "BITCOUNT" or "BITPOS" => expected[0] == '-' || actual[0] == '-',
        // A negative offset need not give an empty range.
        "ZRANGE" or "ZRANGEBYSCORE" or "ZREVRANGEBYSCORE" or "ZRANGEBYLEX" or "ZREVRANGEBYLEX" =>
            actual == "*0" && command.SkipWhile(word => word != "LIMIT").Skip(1).FirstOrDefault() is ['-', ..],
        // It does not take an empty element for 0.
        "SORT" => expected.StartsWith("-ERR One or more scores", StringComparison.Ordinal) && !command.Contains("STORE"),
        // It estimates a group's position after deletions in another way.
        "XINFO" => WithoutEstimates(expected) == WithoutEstimates(actual),
        _ => false,
    };

    private static string WithoutEstimates(string groups) => Regex.Replace(groups, @"\|(entries-read|lag)\|[^|]*", "");

    private static string Normal(string[] command, string reply) => Unordered.Contains(command[0])
        ? string.Join('|', reply.Split('|').Order(StringComparer.Ordinal))
        : Rewordings.Aggregate(reply, (text, rewording) => Regex.Replace(text, rewording.Valkey, rewording.Redis));

    private static string Cut(string text) => text.Length <= 300 ? text : $"{text[..200]}…{text[^100..]}";
}
