using System.Globalization;
using System.Text.Json;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Large collections of every type on their way through the storage engine and the archive.</summary>
[Trait("Tier", "3")]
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
            Assert.Matches("4 keys were written .*; 2 differ", await SaysAsync([.. keys, "--only-missing"]));
            Assert.Equal("newer", (await client.AnswerAsync("GET", "set")).Text);
            Assert.Matches("2 keys were written .*; 4 were equal", await SaysAsync([.. keys, "--replace"]));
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

    [Fact]
    public async Task The_keys_of_a_swapped_database_survive_a_merge_and_a_restart_and_come_back_after_its_flush()
    {
        using var node = new Member(
            "node", Path.Combine(_folder.Path, "node"), 0, $"cluster.archive.url={Url}", "cluster.archive.rpo-target=200ms",
            "cluster.segment-bytes=256KiB", "cluster.merge.min-bytes=256KiB", "cluster.merge.garbage-percent=10");
        await node.StartAsync();
        string large = new Random(1).GetString("abc", 70_000);
        await RunAsync("DBSIZE", "SET text zero", "SELECT 1", "SET text one", $"SET large {large}", "SETRANGE large 80000 !",
            "SWAPDB 1 2");
        await FillAsync(node, database: 2);
        await Poll.UntilAsync("a merge has run and a hint is written", () => Has(node, "*.dat") && Has(node, "*.hint"));
        string[] expected = await ContentAsync(node, database: 2);
        await node.KillAsync();
        await node.StartAsync();
        Assert.Equal(expected, await ContentAsync(node, database: 2));

        Assert.Equal("one", await RunAsync("SELECT 2", "GET text"));
        Assert.Equal("0", await RunAsync("SELECT 2", "APPEND text !", "FLUSHDB", "DBSIZE"));
        await ArchiveCommand.HasCaughtUpAsync(node);
        var changes = JsonElement.Parse(await SaysAsync("find", "--key", "text", "--db", "2", "--json")).GetProperty("changes");
        Assert.Equal(["swapdb", "set", "flushdb"], changes.EnumerateArray().Select(change => change.GetProperty("change").GetString()));
        string flushes = await SaysAsync("find", "--command", "flushdb", "--db", "2");
        string[] suggested = flushes[flushes.IndexOf("restore --time", StringComparison.Ordinal)..].Split(' ')[..3];
        await SaysAsync([.. suggested, "--db", "2", "--keys", "?*", "--into", $"127.0.0.1:{node.RespPort}"]);
        Assert.Equal(expected, await ContentAsync(node, database: 2));
        Assert.Equal(("one!", "zero", "1"), (await RunAsync("SELECT 2", "GET text"), await RunAsync("GET text"), await RunAsync("DBSIZE")));
        Assert.Equal(large.PadRight(80_000, '\0') + "!", await RunAsync("SELECT 2", "GET large"));

        async Task<string> RunAsync(params string[] commands)
        {
            using var client = node.Connect();
            string last = "";
            foreach (string command in commands) last = (await client.AnswerAsync(command.Split(' '))).Text;
            return last;
        }
    }

    [Fact]
    public async Task Restored_fields_keep_their_expiry_time_or_have_none_on_request()
    {
        using var node = new Member(
            "node", Path.Combine(_folder.Path, "node"), 0, $"cluster.archive.url={Url}", "cluster.archive.rpo-target=200ms");
        using var restored = new Member("restored", Path.Combine(_folder.Path, "restored"), 0);
        await node.StartAsync();
        using var client = node.Connect();
        await client.AnswerAsync("SELECT", "1");
        var pairs = Enumerable.Range(0, Elements).SelectMany(i => (string[])[$"f{i}", new string('v', 100)]);
        foreach (string[] part in pairs.Chunk(400))
            await client.AnswerAsync(["HSETEX", "h", "EXAT", "8000000000", "FIELDS", "200", .. part]);
        await client.AnswerAsync("DEL", "h");
        await ArchiveCommand.HasCaughtUpAsync(node);
        var found = JsonElement.Parse(await SaysAsync("find", "--key", "h", "--db", "1", "--json"));
        long before = found.GetProperty("changes").EnumerateArray().Last().GetProperty("time").GetInt64() - 1;

        await SaysAsync("restore", "--time", $"{before}", "--db", "1", "--keys", "h", "--into", $"127.0.0.1:{node.RespPort}");
        Assert.Equal(8_000_000_000_000, await FieldTimeAsync(node));
        await SaysAsync("restore", "--time", $"{before}", "--to", restored.Folder, "--keep-expired");
        await restored.StartAsync();
        Assert.Equal(-1, await FieldTimeAsync(restored));

        static async Task<long> FieldTimeAsync(Member member)
        {
            using var reader = member.Connect();
            await reader.AnswerAsync("SELECT", "1");
            Assert.Equal($"{Elements}", (await reader.AnswerAsync("HLEN", "h")).Text);
            Assert.Equal("-1", (await reader.AnswerAsync("TTL", "h")).Text);
            return long.Parse((await reader.AnswerAsync("HPEXPIRETIME", "h", "FIELDS", "1", "f999")).Items![0].Text, provider: null);
        }
    }

    [Fact]
    public async Task Restored_fields_and_keys_of_an_unfinished_import_get_their_true_expiry_times()
    {
        using var node = new Member(
            "node", Path.Combine(_folder.Path, "node"), 0, $"cluster.archive.url={Url}", "cluster.archive.rpo-target=200ms");
        await node.StartAsync();
        using var client = node.Connect();
        await SayAsync("DBSIZE");
        await SayAsync("IMPORT.CLAIM held token");
        await SayAsync("IMPORT.APPLY held token 0 0 1 note \u0001\0\u0004\0\0\0 SETEX held 3600 v");
        await SayAsync("HSETEX hash EX 3600 FIELDS 1 f v");
        long first = await NumberAsync("HPEXPIRETIME hash FIELDS 1 f");
        await ArchiveCommand.HasCaughtUpAsync(node);
        var written = JsonElement.Parse(await SaysAsync("find", "--key", "hash", "--json")).GetProperty("changes")[0].GetProperty("time");
        await SayAsync("DEL hash held");

        await SaysAsync("restore", "--time", written.GetRawText(), "--keys", "*", "--into", $"127.0.0.1:{node.RespPort}");

        Assert.Equal(first, await NumberAsync("HPEXPIRETIME hash FIELDS 1 f"));
        Assert.Equal(-1, await NumberAsync("TTL hash"));
        Assert.InRange(await NumberAsync("TTL held"), 3000, 3600);
        // A time that is still held would be the later one.
        Assert.Equal(1, await NumberAsync("EXPIRE held 7200 GT"));

        async Task<string> SayAsync(string command)
        {
            var reply = await client.AnswerAsync(command.Split(' '));
            return (reply.Items?[0] ?? reply).Text;
        }

        async Task<long> NumberAsync(string command) => long.Parse(await SayAsync(command), provider: null);
    }

    public void Dispose() => _folder.Dispose();

    private static bool Has(Member node, string pattern) =>
        Directory.EnumerateFiles(node.Folder, pattern, SearchOption.AllDirectories).Any();

    private static async Task FillAsync(Member node, int database = 0)
    {
        using var client = node.Connect();
        await client.AnswerAsync("SELECT", $"{database}");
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

    private static async Task<string[]> ContentAsync(Member node, int database = 0)
    {
        using var client = node.Connect();
        await client.AnswerAsync("SELECT", $"{database}");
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
