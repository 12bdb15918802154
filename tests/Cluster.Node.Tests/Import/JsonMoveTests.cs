using System.Text;
using Cluster.Feed;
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

        await ImportAsync(0, "imported", AppendOnlyFile(commands), "--flush");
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
}
