using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Import;
using Xunit;
using Poll = Cluster.Scenarios.Harness.Poll;

namespace Cluster.Node.Tests.Import;

/// <summary>Moves from real servers that forbid PSYNC, as hosted ones do.</summary>
[Trait("Tier", "2"), Trait("Needs", "redis redis-releases valkey")]
public sealed class ScanMoveTests(RunningNode node) : MoveFixture(node)
{
    [Theory]
    [InlineData("valkey-9", "-psync -config"), InlineData("redis-8.8", "-@dangerous -time"), InlineData("redis-6.2", null)]
    public async Task Passes_bring_writes_and_deletions_until_both_sides_are_equal(string release, string? rights)
    {
        using var source = await RedisServer.StartAsync(release, null, rights is null ? ["--rename-command", "PSYNC", "hidden"] : []);
        string url = await UserAsync(source, rights ?? "-config");
        await source.RunAsync(SampleData.AllTypes());
        var following = ImportAsync(1, "another import has taken over", url, "--follow");
        int seed = 0;
        await WriteUntilAsync("1");
        await source.RunAsync("DEL list2500 text3", "PERSIST scores3", "XACK stream2500 g 9-1", "FUNCTION FLUSH", "SWAPDB 15 14");
        await WriteUntilAsync("0");
        await source.RunAsync("DEL set3");
        await ImportAsync(0, "clients can switch now", url);
        await following;
        Contents.AssertEqual(await ContentsAsync(source.Port, release), await ContentsAsync(Port, release));
        await ImportAsync(0, "no differences", url, "--verify");
        await source.RunAsync("DEL hash3", "SET new 1", "RPUSH list3 x");
        await ImportAsync(1, "3 differences", url, "--verify");

        Task WriteUntilAsync(string exists) => Poll.UntilAsync("a pass arrives", async () =>
        {
            await source.RunAsync(SampleData.Draw(seed++, 20, [.. SampleData.Replicated, .. SampleData.Rewritten]));
            return following.IsCompleted || await RunAsync("EXISTS list2500") == exists ? null : "not yet";
        });
    }

    [Fact]
    public async Task A_cluster_is_not_imported_into_itself()
    {
        await RunAsync("SET a 1");
        await ImportAsync(2, "is a node of Cluster", $"redis://{Address}", "--flush");
        Assert.Equal("1", await RunAsync("GET a"));
    }

    [Fact]
    public async Task A_writer_keeps_a_move_from_finishing_but_expiry_does_not()
    {
        using var source = await RedisServer.StartAsync("valkey-9");
        await source.RunAsync(Enumerable.Range(1, 300).SelectMany(i => (string[])
            [$"SET k{i} v PX {300 * i}", $"HSETEX h PX {300 * i} FIELDS 1 f{i} v", $"HSETEX h{i} PX {300 * i} FIELDS 1 f v"]));
        // The source paces these writes itself, so they go on while the test's threads are busy.
        string[] writes = [.. Enumerable.Range(0, 40).Select(i => i % 2 == 0 ? "INCR busy" : "BLPOP none 0.05")];
        var moving = ImportAsync(1, "keeps changing, such as 'busy'", source.Url, "--scan");
        while (!moving.IsCompleted) await source.RunAsync(writes);
        await moving;
        await ImportAsync(0, "clients can switch now", source.Url);
        await ImportAsync(0, "no differences", source.Url, "--scan", "--verify");
    }

    [Fact]
    public async Task A_source_that_refuses_changes_no_key_and_stops_no_running_import()
    {
        using var source = await RedisServer.StartAsync("valkey-9");
        string url = await UserAsync(source, "-psync -dump");
        await source.RunAsync("SET new 1");
        await RunAsync("SET old 1");
        await ImportAsync(1, "'dump' command", url, "--flush");
        Assert.Equal(["0 old -1 '1'"], await ContentsAsync());
        await ImportAsync(0, "no move was unfinished", "--finish");

        var following = ImportAsync(1, "another import has taken over", source.Url, "--follow", "--flush");
        await AcknowledgedAsync(source, following);
        await ImportAsync(1, "With --scan", url);
        await ImportAsync(1, "'dump' command", url, "--scan");
        await AcknowledgedAsync(source, following);
        Assert.False(following.IsCompleted);
        await ImportAsync(0, "ended the import", "--finish");
        await source.RunAsync("INCR mark");
        await following;
    }

    [Fact]
    public async Task What_a_scan_cannot_read_needs_partial_or_a_selection()
    {
        using var source = await RedisServer.StartAsync("redis-8.8");
        string url = await UserAsync(source, "-psync -function -select");
        await source.RunAsync("VADD v VALUES 1 1 e", "SET a 1", SampleData.Library, "SELECT 2", "SET a 2");
        await ImportAsync(1, "'v' cannot come", url);
        await ImportAsync(1, "--only-db 0 needs no SELECT", url, "--match", "a*");
        await ImportAsync(1, "forbids FUNCTION DUMP", url, "--match", "a*", "--only-db", "0");
        Assert.Empty(await ContentsAsync());
        await ImportAsync(0, "cannot come: 'v'", url, "--only-db", "0", "--partial");
        Assert.Equal(["0 a -1 '1'"], await ContentsAsync());
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_scan_keeps_its_copy_when_the_source_restarts_from_an_older_file(bool hadReplica)
    {
        using var source = await RedisServer.StartAsync("valkey-9");
        if (hadReplica) await ImportAsync(0, "found 0 keys", source.Url, "--dry-run");
        await Poll.UntilAsync("the source saves", async () => (await source.RunAsync("SET b 1", "SAVE"))[1].IsOk ? null : "it is busy");
        await source.RunAsync("SET a 1");
        var following = ImportAsync(1, "does not continue the history", source.Url, "--scan", "--follow");
        await Poll.UntilAsync("the key arrives", async () => following.IsCompleted || await RunAsync("GET a") == "1" ? null : "not yet");
        source.Kill();
        using var restarted = await RedisServer.StartAsync("valkey-9", source.PathOf("dump.rdb"), "--port", $"{source.Port}");
        await following.WaitAsync(Poll.Patience);
        await ImportAsync(1, "does not continue the history", source.Url);
        Assert.Equal("1", await RunAsync("GET a"));
    }
}
