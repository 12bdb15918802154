using System.Text.RegularExpressions;
using Cluster.Node.Tests.Feeds;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Import;
using Xunit;

namespace Cluster.Node.Tests.Import;

/// <summary>Released entries and idempotent IDs on their ways from and to Redis 8.8.</summary>
[Trait("Tier", "2"), Trait("Needs", "redis-releases valkey")]
public sealed class QueueMoveTests(RunningNode node) : MoveFixture(node)
{
    private static readonly string[] Keys = ["{early}q", "{early}q3", "{early}q4", "{late}q", "{late}q3", "{late}q4"];

    [Theory, InlineData("file"), InlineData("replica"), InlineData("scan")]
    public async Task They_come_in(string way)
    {
        using var source = await RedisServer.StartAsync("redis-8.8");
        await WriteAsync(source.Port, "early");
        var following = way == "replica" ? ImportAsync(1, "another import has taken over", source.Url, "--follow") : Task.CompletedTask;
        await AcknowledgedAsync(source, following);
        await WriteAsync(source.Port, "late");
        await source.RunAsync("SAVE");

        await ImportAsync(0, "", way == "file" ? [source.PathOf("dump.rdb")] : way == "scan" ? [source.Url, "--scan"] : [source.Url]);
        await following;

        await ImportAsync(0, "no differences", source.Url, "--verify");
        Assert.Equal(await BehaviourAsync(source.Port), await BehaviourAsync(Port));
    }

    [Fact]
    public async Task They_go_out_in_a_file_and_live()
    {
        using var live = await RedisServer.StartAsync("redis-8.8");
        await WriteAsync(Port, "early");
        using var exporter = await LiveExportTests.FollowAsync(Port, live);
        await WriteAsync(Port, "late");
        await ExpectAsync(0, "clients can switch now", LiveExportTests.Export("--finish", Port, live));
        await ExpectAsync(1, "choose --for redis-8.8", "export", Exported, "--at", Address);
        await ExportAsync("redis-8.8");
        using var loaded = await RedisServer.StartAsync("redis-8.8", Exported);

        string expected = await BehaviourAsync(Port);
        Assert.Equal(expected, await BehaviourAsync(loaded.Port));
        Assert.Equal(expected, await BehaviourAsync(live.Port));
    }

    [Fact]
    public async Task An_older_server_can_claim_the_released_entries()
    {
        using var live = await RedisServer.StartAsync("valkey-9");
        await WriteAsync(Port, "early");
        await RunAsync("XGROUP CREATECONSUMER {early}q3 g ");
        using var exporter = NodeProcess.Start(LiveExportTests.Export("--follow", Port, live));
        while (!(await exporter.LineAsync()).StartsWith("leaving out the idempotent IDs")) { }
        await ExpectAsync(0, "clients can switch now", LiveExportTests.Export("--finish", Port, live));
        await ExpectAsync(0, "3 streams lose their idempotent IDs", "export", Exported, "--at", Address, "--for", "valkey-9");
        using var loaded = await RedisServer.StartAsync("valkey-9", Exported);

        string[] claims = [.. Keys[..3].Select(key => $"XAUTOCLAIM {key} g new 9000000 0 JUSTID")];
        foreach (var reply in (await live.RunAsync(claims)).Concat(await loaded.RunAsync(claims)))
            Assert.Equal("[0-0, [9999999999999-1, 9999999999999-5], [9999999999999-3]]", $"{reply}");
    }

    private static async Task WriteAsync(int port, string round) =>
        Assert.Empty(await EveryWrite.RunAsync(port, 0, round, EveryWrite.OnQueues));

    /// <summary>Sends each entry again, and claims the released ones. Only the first producer's oldest ID has made room.</summary>
    private static async Task<string> BehaviourAsync(int port)
    {
        string[] commands =
        [
            "XPENDING @ g", "XREADGROUP GROUP g new CLAIM 9000000 STREAMS @ >", "XADD @ IDMP p d * f v", "XADD @ IDMP p b * f v",
            "XADD @ IDMPAUTO r * g w f v", "XADD @ IDMP s a * f v", "XADD @ IDMP p a * f v", "XADD @ IDMP p b * f v", "XLEN @",
        ];
        var replies = await Contents.RunAsync(port, Keys.SelectMany(key => commands.Select(command => command.Replace("@", key))));
        Assert.Equal("7", replies[^1].Text);
        return Regex.Replace(string.Join('\n', replies.AsEnumerable()), @"\b1\d{12}\b", "idle");
    }
}
