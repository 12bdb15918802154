using Cluster.Node.Tests.Feeds;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Import;
using Xunit;

namespace Cluster.Node.Tests.Import;

/// <summary>The number of databases, and the databases beyond the usual 16.</summary>
[Trait("Tier", "2")]
public sealed class ManyDatabasesTests(RunningNode node) : MoveFixture(node)
{
    [Fact]
    public async Task The_number_grows_and_neither_a_command_nor_a_file_lowers_it()
    {
        using (var first = NodeProcess.StartNode(Files.Path, "cluster.resp.databases=2"))
        {
            int port = (await first.ReadyAsync()).Resp.Port;
            var replies = await Contents.RunAsync(
                port, "SELECT 2", "CONFIG SET databases 128", "SELECT 127", "SET k v", "CONFIG SET databases 127");
            Assert.Equal(["ERR DB index is out of range", "OK", "OK", "OK"], replies[..4].Select(reply => reply.Text));
            Assert.Contains("only grows", replies[4].Text);
        }

        using var second = NodeProcess.StartNode(Files.Path, "cluster.resp.databases=1");
        Assert.Equal(["127 k -1 'v'"], await ContentsAsync((await second.ReadyAsync()).Resp.Port));
    }

    [Fact, Trait("Needs", "valkey")]
    public async Task High_databases_come_in_and_go_out_and_survive_a_resharding()
    {
        using var source = await RedisServer.StartAsync("valkey-9", null, "--databases", "100");
        using var live = await RedisServer.StartAsync("valkey-9", null, "--databases", "100");
        await source.RunAsync(Writes("early"));
        await ImportAsync(2, "CONFIG SET databases gives it more", source.Url);
        await RunAsync("CONFIG SET databases 100");
        await ImportAsync(0, "", source.Url);
        await ImportAsync(0, "no differences", source.Url, "--verify");

        using var exporter = await LiveExportTests.FollowAsync(Port, live);
        await ExpectAsync(0, "", "reshard", "--standalone", "--at", Address);
        await source.RunAsync(Writes("late"));
        await RunAsync(Writes("late"));
        await ExpectAsync(0, "", "reshard", "2", "--at", Address);
        await ExpectAsync(0, "clients can switch now", LiveExportTests.Export("--finish", Port, live));
        await ExportAsync("valkey-9");
        using var loaded = await RedisServer.StartAsync("valkey-9", Exported, "--databases", "100");

        string[] expected = await ContentsAsync(source.Port);
        Assert.Contains(expected, key => key.StartsWith("99 "));
        foreach (int port in (int[])[Port, live.Port, loaded.Port]) Contents.AssertEqual(expected, await ContentsAsync(port));
    }

    private static string[] Writes(string round) =>
    [
        .. ((int[])[0, 3, 15, 16, 17, 40, 99]).SelectMany(database => (string[])
        [
            $"SELECT {database}", $"SET {round} {database}", $"RPUSH {round}-list {string.Join(' ', Enumerable.Range(database, 3000))}",
        ]),
        $"MOVE {round} 50", "SELECT 17", "FLUSHDB", $"SET {round}-after 1", "SWAPDB 3 40", "SWAPDB 16 17",
    ];
}
