using Cluster.Node.Tests.Import;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Import;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Feeds;

/// <summary>Random transactions on large strings of two databases, which a real Valkey follows through a slot of edits.</summary>
[Trait("Needs", "valkey"), Trait("Tier", "2")]
public sealed class RandomExportTests(RunningNode node) : MoveFixture(node)
{
    private const string Restore = "redis.call('restore',KEYS[1],0,redis.call('dump',KEYS[2]),'replace')";

    private static readonly int[] Lengths = [1, 10, 1500, 9000, 70_000];

    [Fact]
    public async Task Valkey_stays_equal_while_slots_of_the_older_kinds_come_and_go()
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        var random = new Random(1);
        using var exporter = await LiveExportTests.FollowAsync(Port, valkey);
        for (int round = 0; round < Loops.Of(800); round++)
        {
            if (round % 40 == 20) await ExpectAsync(0, "", "slot", "create", "older", "--kind", KindOf(round), "--at", Address);
            if (round % 40 == 30) await ExpectAsync(0, "dropped", "slot", "drop", "older", "--at", Address);

            // Each round has keys of its own, so that no later write hides a difference.
            List<string> commands = [];
            for (int transaction = 0; transaction < 6; transaction++)
            {
                string[] calls = [.. Enumerable.Range(0, random.Next(1, 6)).Select(_ => RandomCall(random, $"{{b}}{round}"))];
                commands.AddRange(calls.Length == 1 ? calls : ["MULTI", .. calls, "EXEC"]);
            }

            await RunAsync([.. commands]);
        }

        await ExpectAsync(0, "clients can switch now", LiveExportTests.Export("--finish", Port, valkey));
        string[] expected = await ContentsAsync();
        Assert.InRange(expected.Length, Loops.Of(800), int.MaxValue);
        Contents.AssertEqual(expected, await ContentsAsync(valkey.Port));

        static string KindOf(int round) => round % 80 == 20 ? "elements" : "consumer";
    }

    private static string RandomCall(Random random, string prefix)
    {
        var (key, other) = ($"{prefix}{(char)('a' + random.Next(3))}", $"{prefix}{(char)('a' + random.Next(3))}");
        int length = Lengths[random.Next(Lengths.Length)];
        string text = random.GetString("abcdefgh", length);
        return random.Next(24) switch
        {
            0 => $"SET {key} {text} GET",
            1 => $"SET {key} {text} KEEPTTL",
            2 => $"MSET {key} {text} {other} {text}",
            3 or 4 or 5 => $"SETRANGE {key} {random.Next(20_000)} {text}",
            6 => $"APPEND {key} {text}",
            7 => $"GETEX {key} PXAT {4_000_000_000_000 + random.Next(1000)}",
            8 => $"GETEX {key} PERSIST",
            9 => $"GETDEL {key}",
            10 or 11 => $"RENAME {key} {other}",
            12 => $"COPY {key} {other} DB {random.Next(2)} REPLACE",
            13 or 14 => $"MOVE {key} {random.Next(2)}",
            15 => $"SELECT {random.Next(2)}",
            16 => $"EVAL {Restore} 2 {key} {other}",
            17 => $"PEXPIREAT {key} 4000000000000",
            18 => $"PEXPIREAT {key} 1",
            19 => $"RPUSH {key} x {text} x",
            20 => $"LREM {key} {random.Next(-1, 2)} x",
            21 => $"PFADD {key} {string.Join(' ', Enumerable.Range(0, length / 20).Select(_ => random.Next()))} one",
            22 => $"PFMERGE {key} {other}",
            _ => $"BITOP XOR {key} {other} {key}",
        };
    }
}
