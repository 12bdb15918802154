using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Resharding;

/// <summary>
/// Data that does not change, in parts of one megabyte. Half of a part is strings, and the rest is one collection of each kind.
/// </summary>
internal static class BulkData
{
    private const int Strings = 500, Elements = 100;

    public static async Task WriteAsync(RespClient client, int megabytes)
    {
        for (int part = 0; part < megabytes; part++)
        {
            string[] texts = TextsOf(part), elements = texts[..Elements];
            string[][] commands =
            [
                .. texts.Select((text, i) => new[] { "SET", $"bulk:{part}:{i}", text, "EX", "1000000" }),
                ["RPUSH", $"bulk:{part}:list", .. elements], ["SADD", $"bulk:{part}:set", .. elements],
                ["HSET", $"bulk:{part}:hash", .. Numbered(elements)], ["ZADD", $"bulk:{part}:sorted", .. Numbered(elements)],
                .. elements.Select((text, i) => new[] { "XADD", $"bulk:{part}:stream", $"1-{i}", "text", text }),
            ];
            await client.SendAsync(commands);
            Assert.All(await client.ReceiveAsync(commands.Length), reply => Assert.True(reply.Kind != ReplyKind.Error, reply.Text));
        }
    }

    /// <summary>Compares the contents of those parts.</summary>
    public static async Task VerifyAsync(RespClient client, IEnumerable<int> parts)
    {
        foreach (int part in parts)
        {
            string[] texts = TextsOf(part), elements = texts[..Elements];
            Assert.Equal(texts, await ReadAsync(["MGET", .. texts.Select((_, i) => $"bulk:{part}:{i}")]));
            Assert.Equal(elements, await ReadAsync("LRANGE", $"bulk:{part}:list", "0", "-1"));
            Assert.Equal(elements.Order(), (await ReadAsync("SMEMBERS", $"bulk:{part}:set")).Order());
            Assert.Equal(elements, await ReadAsync(["HMGET", $"bulk:{part}:hash", .. elements.Select((_, i) => $"{i}")]));
            Assert.Equal(elements, await ReadAsync("ZRANGE", $"bulk:{part}:sorted", "0", "-1"));
            var entries = (await client.AnswerAsync("XRANGE", $"bulk:{part}:stream", "-", "+")).Items!;
            Assert.Equal(elements, entries.Select(entry => entry.Items![1].Items![1].Text));
            Assert.InRange(long.Parse((await client.AnswerAsync("TTL", $"bulk:{part}:0")).Text), 900_000, 1_000_000);
        }

        async Task<IEnumerable<string>> ReadAsync(params string[] command) =>
            (await client.AnswerAsync(command)).Items!.Select(item => item.Text);
    }

    /// <param name="keys">All keys of the cluster.</param>
    public static void AssertListed(IEnumerable<string> keys, int megabytes) =>
        Assert.Equal(megabytes * (Strings + 5), keys.Count(key => key.StartsWith("bulk:", StringComparison.Ordinal)));

    private static IEnumerable<string> Numbered(string[] texts) => texts.SelectMany((text, i) => new[] { $"{i}", text });

    private static string[] TextsOf(int part)
    {
        var (random, bytes) = (new Random(part), new byte[750]);
        return [.. Enumerable.Range(0, Strings).Select(_ =>
        {
            random.NextBytes(bytes);
            return Convert.ToBase64String(bytes);
        })];
    }
}
