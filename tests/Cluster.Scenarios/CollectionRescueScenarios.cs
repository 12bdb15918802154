using System.Globalization;
using System.Text.Json;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Large collections of every type on their way through the storage engine and the archive.</summary>
public sealed class CollectionRescueScenarios(ITestOutputHelper output) : IDisposable
{
    private const int Elements = 6000;

    private static readonly string[] Names = ["hash", "list", "set", "zset", "stream", "small"];

    private static readonly string[] Queries =
    [
        "HGETALL hash", "LRANGE list 0 -1", "SORT_RO set ALPHA", "ZRANGE zset 0 -1 WITHSCORES", "XRANGE stream - +",
        "XPENDING stream g", "XINFO GROUPS stream", "LRANGE small 0 -1",
    ];

    private readonly Folder _folder = new();
    private readonly NodeLog _log = new("rescue");

    private string Url => Path.Combine(_folder.Path, "archive");

    [Fact]
    public async Task Collections_survive_a_merge_a_restart_a_restore_to_a_microsecond_and_a_restore_of_keys()
    {
        using var node = new Member(
            "node", Path.Combine(_folder.Path, "node"), 0, $"cluster.archive.url={Url}", "cluster.archive.rpo-target=200ms",
            "cluster.shards=2", "cluster.segment-bytes=256KiB", "cluster.merge.min-bytes=256KiB", "cluster.merge.garbage-percent=10");
        using var restored = new Member("restored", Path.Combine(_folder.Path, "restored"), 0);
        try
        {
            await node.StartAsync();
            await FillAsync(node);
            await Poll.UntilAsync("a merge has run and a hint is written", () => Has(node, "*.dat") && Has(node, "*.hint"));
            string[] expected = await ContentAsync(node);
            await node.KillAsync();
            await node.StartAsync();
            Assert.Equal(expected, await ContentAsync(node));

            using var client = node.Connect();
            await client.AnswerAsync("HSET", "hash", "field:1", "a mistake");
            await client.AnswerAsync("DEL", "list", "zset", "stream", "small");
            await client.AnswerAsync("SET", "set", "newer");
            await ArchiveCommand.HasCaughtUpAsync(node);
            var found = JsonElement.Parse(await SaysAsync("find", "--key", "hash", "--json"));
            var mistake = found.GetProperty("changes").EnumerateArray().Last();
            Assert.Equal("hash", mistake.GetProperty("type").GetString());
            string before = (mistake.GetProperty("time").GetInt64() - 1).ToString(CultureInfo.InvariantCulture);

            await SaysAsync("restore", "--time", before, "--to", restored.Folder, "--keep-expired");
            await restored.StartAsync();
            Assert.Equal(expected, await ContentAsync(restored));

            string[] keys = ["restore", "--time", before, "--keys", "*", "--into", $"127.0.0.1:{node.RespPort}"];
            Assert.Matches("4 keys were written .*; 2 exist", await SaysAsync([.. keys, "--only-missing"]));
            Assert.Equal("newer", (await client.AnswerAsync("GET", "set")).Text);
            Assert.Contains("6 keys were written", await SaysAsync(keys), StringComparison.Ordinal);
            Assert.Equal(expected, await ContentAsync(node));
            Assert.Equal(Names.Order(), (await client.AnswerAsync("KEYS", "*")).Items!.Select(key => key.Text).Order());
            Assert.Equal("-1", (await client.AnswerAsync("TTL", "list")).Text);
            foreach (string key in (string[])["zset", "small"])
                Assert.InRange(int.Parse((await client.AnswerAsync("TTL", key)).Text, CultureInfo.InvariantCulture), 3000, 3600);
        }
        catch
        {
            output.WriteLine(node.Log.Tail());
            output.WriteLine(_log.Tail());
            throw;
        }
    }

    public void Dispose() => _folder.Dispose();

    private static bool Has(Member node, string pattern) =>
        Directory.EnumerateFiles(node.Folder, pattern, SearchOption.AllDirectories).Any();

    private static async Task FillAsync(Member node)
    {
        using var client = node.Connect();
        await client.AnswerAsync("DBSIZE");
        for (int from = 1; from <= Elements; from += 200)
        {
            await RunAsync(Enumerable.Range(from, 200).SelectMany(i => (string[])
            [
                $"HSET hash field:{i} {new string('v', i % 100 == 0 ? 500 : 5)}", $"RPUSH list element:{i}", $"SADD set member:{i}",
                $"ZADD zset {i % 97}.5 member:{i}", $"XADD stream {i}-1 field value:{i}",
            ]));
        }

        await RunAsync(
        [
            "XGROUP CREATE stream g 0", "XREADGROUP GROUP g reader COUNT 3000 STREAMS stream >", "XDEL stream 5-1", "RPUSH small a b",
            "EXPIRE zset 3600", "EXPIRE small 3600",
        ]);

        async Task RunAsync(IEnumerable<string> lines)
        {
            string[][] commands = [.. lines.Select(line => line.Split(' '))];
            await client.SendAsync(commands);
            Assert.DoesNotContain(await client.ReceiveAsync(commands.Length), reply => reply.Kind == ReplyKind.Error);
        }
    }

    private static async Task<string[]> ContentAsync(Member node)
    {
        using var client = node.Connect();
        var content = new List<string>();
        foreach (string query in Queries)
        {
            var items = (await client.AnswerAsync(query.Split(' '))).Items!;
            Assert.NotEmpty(items);
            var texts = items.Select(item => item.ToString());
            content.AddRange(query[0] == 'H' ? texts.Chunk(2).Select(pair => string.Join('=', pair)).Order() : texts);
        }

        return [.. content];
    }

    private async Task<string> SaysAsync(params string[] arguments)
    {
        var (code, text) = await ArchiveCommand.RunAsync(_log, [.. arguments, "--from", Url]);
        Assert.True(code == 0, $"{string.Join(' ', arguments)}: exit code {code}: {text}");
        return text;
    }
}
