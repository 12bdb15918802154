using System.Globalization;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Import;

/// <summary>What a server holds, read with the ordinary commands of each type. It shares nothing with import, export or DUMP.</summary>
internal static class Contents
{
    /// <summary>
    /// For a node whose expiry dates are compared with those of Redis. When the machine's clock is set, as after a pause of a virtual
    /// machine, Redis keeps a key's date, and a node keeps its time to live (docs/design/time.md). Up to this skew it does as Redis.
    /// </summary>
    public const string KeepsDates = "cluster.max-clock-skew=1m";

    /// <summary>Arguments are separated by spaces. A tab stands for a space within one.</summary>
    public static string[] WordsOf(string command) => [.. command.Split(' ').Select(word => word.Replace('\t', ' '))];

    public static async Task<Reply[]> RunAsync(int port, params IEnumerable<string> commands)
    {
        using var client = RespClient.Connect("127.0.0.1", port, Poll.Patience);
        List<Reply> replies = [];
        foreach (string[] some in commands.Chunk(200))
        {
            await client.SendAsync(some.Select(WordsOf));
            replies.AddRange(await client.ReceiveAsync(some.Length));
        }

        return [.. replies];
    }

    /// <summary>A sorted line for each key and library of those servers. Expiry times are rounded to days for Redis 6.</summary>
    public static async Task<string[]> OfAsync(int[] ports, bool exactTimes = true)
    {
        List<string> lines = [];
        foreach (int port in ports)
        {
            using var client = RespClient.Connect("127.0.0.1", port, Poll.Patience);
            var libraries = (await client.CallAsync("FUNCTION", "LIST", "WITHCODE")).Items ?? [];
            lines.AddRange(libraries.Select(library => $"library {library.Items![^1]}"));
            for (int database = 0; database < 128 && (await client.CallAsync("SELECT", $"{database}")).IsOk; database++)
            {
                foreach (string key in (await client.AnswerAsync("KEYS", "*")).Items!.Select(name => name.Text))
                {
                    long time = long.Parse((await client.AnswerAsync(exactTimes ? "PEXPIRETIME" : "TTL", key)).Text);
                    if (!exactTimes && time > 0) time = (time + DateTimeOffset.UtcNow.ToUnixTimeSeconds() + 43_200) / 86_400;
                    if (await ValueAsync(client, key) is not "" and var value) lines.Add($"{database} {key} {time} {value}");
                }
            }
        }

        return [.. lines.Distinct().Order(StringComparer.Ordinal)];
    }

    public static void AssertEqual(string[] expected, string[] actual) => Assert.True(expected.SequenceEqual(actual), string.Join('\n',
        expected.Except(actual).Take(4).Select(line => "expected " + line).Concat(actual.Except(expected).Take(4))
            .Select(line => line.Length > 700 ? $"{line[..200]} ... {line[^500..]}" : line)));

    private static async Task<string> ValueAsync(RespClient client, string key)
    {
        switch ((await client.AnswerAsync("TYPE", key)).Text)
        {
            case "string":
                string text = (await client.AnswerAsync("GET", key)).Text;
                return text.StartsWith("HYLL", StringComparison.Ordinal) ? $"~{await client.AnswerAsync("PFCOUNT", key)}" : $"'{text}'";
            case "list":
                return $"{await client.AnswerAsync("LRANGE", key, "0", "-1")}";
            case "set":
                return Sorted((await ItemsAsync("SMEMBERS", key)).Select(member => $"<{member}>"));
            case "zset":
                return Sorted((await ItemsAsync("ZRANGE", key, "0", "-1", "WITHSCORES")).Chunk(2).Select(pair =>
                    $"{pair[0]}:{double.Parse(pair[1].Text.Replace("inf", "Infinity"), CultureInfo.InvariantCulture) + 0.0}"));
            case "hash":
                var pairs = (await ItemsAsync("HGETALL", key)).Chunk(2).ToArray();
                var times = await client.AnswerAsync(["HPEXPIRETIME", key, "FIELDS", $"{pairs.Length}", .. pairs.Select(p => p[0].Text)]);
                return Sorted(pairs.Select((pair, i) => $"{pair[0]}={pair[1]}@{times.Items?[i].Text ?? "-1"}"));
            case "ReJSON-RL":
                return (await client.AnswerAsync("JSON.GET", key)).Text;
            case "stream":
                string stream = $"{await client.AnswerAsync("XRANGE", key, "-", "+")} {(await ItemsAsync("XINFO", "STREAM", key))[7]}";
                foreach (var group in (await ItemsAsync("XINFO", "GROUPS", key)).Select(group => group.Items!))
                {
                    var pending = await ItemsAsync("XPENDING", key, group[1].Text, "-", "+", "1000000");
                    stream += $" {group[1]} at {group[7]} {Sorted(pending.Select(p => $"{p.Items![0]}/{p.Items[1]}/{p.Items[3]}"))}";
                }

                return stream;
            default:
                return "";
        }

        async Task<Reply[]> ItemsAsync(params string[] command) => (await client.AnswerAsync(command)).Items!;

        static string Sorted(IEnumerable<string> items) => string.Join(',', items.Order(StringComparer.Ordinal));
    }
}
