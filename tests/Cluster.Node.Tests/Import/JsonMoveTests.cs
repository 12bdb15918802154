using System.Text;
using Cluster.Feed;
using Cluster.Node.Import;
using Cluster.Node.Import.Source;
using Cluster.Node.Import.Target;
using Cluster.Node.Tests.Feeds;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Import;
using Xunit;

namespace Cluster.Node.Tests.Import;

/// <summary>JSON documents on their ways into and out of a node. <see cref="JsonPeerTests"/> has those that need another server.</summary>
[Trait("Tier", "2")]
public sealed class JsonMoveTests(RunningNode node) : MoveFixture(node)
{
    /// <summary>Lines of a source's INFO.</summary>
    private const string Redis8 = "module:name=search,ver=20810,api=1\nmodule:name=ReJSON,ver=80001,api=1,filters=0,usedby=[search]",
        Redis7 = "redis_version:8.0.0\nmodule:name=ReJSON,ver=20808,api=1",
        ValkeyJson = "redis_version:8.0.0\nmodule:name=json,ver=10002,api=1";

    [Fact]
    public async Task A_file_of_every_write_gives_what_the_commands_give_and_its_export_comes_back_unchanged()
    {
        string[] commands = [.. EveryWrite.OnJson.Select(command => command.Replace("@", "{a}")), .. SpreadKeys];
        Assert.Empty(await EveryWrite.RunAsync(Port, 0, "a", [.. EveryWrite.OnJson, .. SpreadKeys.SelectMany(OneByOne)]));
        string[] expected = await ContentsAsync();
        await ExportAsync("redis-7.4");

        await RunAsync("FLUSHALL");
        await ImportAsync(0, "imported", Exported);
        Contents.AssertEqual(expected, await ContentsAsync());
        await ImportAsync(0, "no differences", Exported, "--verify");
        await RunAsync("JSON.SET s1 $.n 0");
        await ImportAsync(1, "'s1' has other content", Exported, "--verify");

        await RunAsync("FLUSHALL");
        await ReplayAsync(Redis8, commands);
        Contents.AssertEqual(expected, await ContentsAsync());
        Assert.Equal("[[2], (nil), [3], [4], [5]]", await RunAsync("JSON.MGET s1 none s2 s3 s4 $.n"));

        static IEnumerable<string> OneByOne(string many) =>
            many.Split(' ')[1..].Chunk(3).Select(set => $"JSON.SET {string.Join(' ', set)}");
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task The_copy_and_the_changes_of_a_feed_are_commands_that_rebuild_each_document(bool takesEdits)
    {
        var generator = new JsonCommandGenerator(new Random(takesEdits ? 1 : 2), protocol: 2, longest: 4000);
        using var client = new RawConnection(Port);
        using var feed = new FeedClient("documents", [Http], new() { TakesEdits = takesEdits });
        Assert.Empty(await EveryWrite.RunAsync(Port, 0, "copied", EveryWrite.OnJson));
        await feed.CreateAsync();
        List<FeedChange> changes = [];
        string? cursor = null;
        for (int round = 0; round < 2; round++)
        {
            await foreach (var batch in feed.ReadAsync(cursor, FeedRange.UntilNow))
            {
                changes.AddRange(batch.Changes);
                cursor = batch.Cursor;
            }

            if (round > 0) break;
            Assert.Empty(await EveryWrite.RunAsync(Port, 0, "followed", EveryWrite.OnJson));
            string[][] pipeline = [.. Enumerable.Range(0, 600).Select(_ => generator.Next().Command)];
            client.Send(pipeline);
            foreach (string[] _ in pipeline) client.Receive();
        }

        await feed.DropAsync();
        string[] expected = await ContentsAsync();
        await RunAsync("FLUSHALL");
        foreach (var change in changes.Where(change => change.Operation != "flush"))
        {
            string[] words = [.. change.Arguments.Prepend(change.Key).Select(word => Encoding.UTF8.GetString(word.Span))];
            Assert.DoesNotMatch("^-",
                client.Call(change.Operation == "copyfrom" ? ["COPY", words[1], words[0], "REPLACE"] : [change.Operation, .. words]));
        }

        Contents.AssertEqual(expected, await ContentsAsync());
    }

    [Theory]
    [InlineData(Redis8, "JSON.DEL k $.a|JSON.SET k $ [1] NX", "[1]", false)]
    [InlineData(ValkeyJson, "JSON.DEL k $.a", "{}", true)]
    [InlineData(ValkeyJson, "JSON.NUMINCRBY k $.a 0.5|JSON.NUMMULTBY k .a 2", """{"a":3}""", true)]
    [InlineData(ValkeyJson, "JSON.SET k $.a 9007199254740993|JSON.NUMINCRBY k a 2", """{"a":9007199254740995}""", true)]
    [InlineData(Redis7, "JSON.SET k $.b 2|JSON.DEL k $.a", """{"b":2}""", true)]
    [InlineData("valkey_version:9.0.0\n" + Redis8, "JSON.SET k $ 2", "2", true), InlineData(ValkeyJson, "JSON.SET k $ 2", "2", false)]
    [InlineData("", "JSON.SET k $.a 2", """{"a":2}""", true)]
    public async Task A_replayed_write_has_the_effect_that_it_had_at_the_source(string server, string writes, string text, bool expires)
    {
        await ReplayAsync(server, [.. Expiring, .. writes.Split('|')]);
        Assert.Equal(text, await RunAsync("JSON.GET k"));
        Assert.Equal(expires, await RunAsync("TTL k") != "-1");
    }

    [Theory]
    [InlineData(Redis7, "JSON.DEL k $.a", "kept or deleted this emptied document")]
    [InlineData("", "JSON.SET k $ 1", "kept or removed the expiry time")]
    [InlineData("redis_version:8.0.0\nmodule:name=other,ver=80001", "JSON.CLEAR k $.a", "names no known one")]
    [InlineData("module:name=ReJSON,ver=999999", "JSON.DEL k $.a", "kept or deleted this emptied document")]
    [InlineData(ValkeyJson, "JSON.DEL k $.*[?(@.a==1)]", "valkey-json reads the path")]
    [InlineData(ValkeyJson, "JSON.NUMMULTBY k $.a 9007199254740993", "may round this number")]
    public async Task A_write_whose_effect_at_the_source_is_uncertain_ends_the_import(string server, string write, string cause)
    {
        using var output = new StringWriter();
        var error = await Assert.ThrowsAnyAsync<ImportException>(() => ReplayAsync(server, [.. Expiring, write], output));
        Assert.Contains(cause, $"{output}{error.Message}");
    }

    [Theory, InlineData("redis-ver 8.0.0"), InlineData("valkey-ver 9.0.0")]
    public Task The_snapshot_of_a_file_does_not_tell_which_module_ran_the_commands_after_it(string server) =>
        ImportAsync(1, "names no known one", FileOf(server, [.. Expiring, "JSON.CLEAR k $.a"]));

    [Theory, InlineData("$.a[9]"), InlineData("$.*.x"), InlineData("$.none.x")]
    public async Task A_path_of_MSET_that_names_no_place_drops_all_its_writes(string path)
    {
        await RunAsync("""JSON.SET {a}k $ {"a":[1]}""");
        using var client = new RawConnection(Port);
        Assert.StartsWith("-ERR", client.Call(["JSON.MSET", "{a}j", "$", "2", "{a}k", path, "1"]));
        Assert.Equal("0", await RunAsync("EXISTS {a}j"));
    }

    [Fact]
    public void The_names_of_matches_count_as_memory()
    {
        using var client = new RawConnection(Port);
        Assert.StartsWith("+OK", client.Call(["JSON.SET", "k", "$", $"{{\"{new string('n', 500_000)}\":[{Repeated("0")}]}}"]));
        Assert.Matches("^-.*memory", client.Call(["JSON.TYPE", "k", $"$[{Repeated("*")}]"]));
        Assert.Matches("^-.*memory", client.Call(["JSON.DEL", "k", "$.*[*]"]));

        static string Repeated(string item) => string.Join(',', Enumerable.Repeat(item, 900));
    }

    [Fact, Trait("Needs", "valkey")]
    public async Task An_export_says_that_its_target_needs_a_module()
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        await RunAsync("JSON.SET k $ 1");
        await ExpectAsync(0, "needs a JSON module", "export", Exported, "--at", Address);
        await ExpectAsync(1, "needs a JSON module", LiveExportTests.Export("--follow", Port, valkey));
    }

    /// <summary>Their keys lie in several shards.</summary>
    internal static string[] SpreadKeys =>
        ["""JSON.MSET s1 $ {"n":1} s2 $ {} s3 $ {} s4 $ {}""", "JSON.MSET s1 $.n 2 s2 $.n 3 s3 $.n 4 s4 $.n 5"];

    private static string[] Expiring => ["""JSON.SET k $ {"a":1}""", "PEXPIREAT k 4000000000000"];

    /// <summary>Imports the commands as those of a server with that INFO.</summary>
    private Task ReplayAsync(string info, string[] commands, TextWriter? output = null) => Task.Run(() =>
    {
        using var log = new ImportLog(output ?? TextWriter.Null, output ?? TextWriter.Null);
        var source = new SourceNode("source", Slots: "", SourceNode.ParseInfo(info.Split('\n')));
        var cluster = new TargetCluster(Address, "--into", log, default);
        var options = new ImportOptions(new DatabaseMap([]), log, default) { Json = source.Json };
        FileImport.Run(AppendOnlyFile(commands), cluster, options);
    });

    /// <param name="server">The name and value of the only field of an empty snapshot without a checksum.</param>
    private string FileOf(string server, string[] commands)
    {
        string file = AppendOnlyFile(commands);
        byte[] field = [.. server.Split(' ').SelectMany(text => Encoding.ASCII.GetBytes(text).Prepend((byte)text.Length))];
        File.WriteAllBytes(file, [.. "REDIS0011"u8, 0xFA, .. field, 0xFF, .. new byte[8], .. File.ReadAllBytes(file)]);
        return file;
    }
}
