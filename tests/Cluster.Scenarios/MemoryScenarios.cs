using System.Globalization;
using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Workloads;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

[Trait("Tier", "3")]
public class MemoryScenarios(ITestOutputHelper output)
{
    /// <summary>The large values are written again and again. This keeps the folders small, and merges running.</summary>
    private const string ShortLog = "cluster.wal-keep-bytes=128MiB";

    public static TheoryData<int> Sizes => Scale.Long ? new(256, 512, 1024) : new(256);

    [Theory]
    [MemberData(nameof(Sizes))]
    public async Task A_node_stays_within_its_container_under_every_load_at_once_and_restarts(int mebibytes)
    {
        using var folder = new Folder();
        using var node = new Member("node-1", folder.Path, 0, ShortLog);
        await using var container = new Container(node, mebibytes);
        var load = new MemoryLoad(node);
        try
        {
            await node.StartAsync();
            // Most of the keys come first. Under the load they would take many minutes.
            while (await InfoAsync(node, "memory_limit_keys") - await InfoAsync(node, "used_memory_keys") > 6 << 20)
                Assert.Empty(await load.FillAsync(keysMax: load.Keys + 1));
            await load.RunAsync();
            Assert.True(load["set ok"] > 0 && load["insert 500"] == 0, $"{load}");
            // A merge makes room again, because it drops checksums.
            await Poll.UntilAsync("the alarm", async () =>
                node.Log.Find(0, "the memory for keys is full").Length > 0 ? null : await load.FillAsync(), Poll.Seldom);
            await node.KillAsync();
            await node.StartAsync();

            using var client = node.Connect();
            Assert.InRange(Number((await client.AnswerAsync("DBSIZE")).Text), load.Keys, long.MaxValue);
            Assert.Equal(MemoryLoad.LargeBytes, (await client.AnswerAsync("GET", "large0")).Text.Length);
            Assert.InRange(await InfoAsync(node, "used_memory_process"), 32 * load.Keys, (long)mebibytes << 20);
            await DeletesMakeRoomAsync(client, load);
            Assert.InRange(container.PeakMebibytes, 1, mebibytes - 1);
            Assert.Empty(node.Log.Find(0, "OutOfMemory"));
        }
        finally
        {
            output.WriteLine($"peak {container.PeakMebibytes} of {mebibytes} MiB, {load.Keys} keys; {load}\n{node.Log.Tail()}");
        }
    }

    [Fact]
    public async Task A_node_whose_limit_was_lowered_stays_within_it_under_large_replies_merges_SQL_and_documents_at_once()
    {
        using var folder = new Folder();
        using var node = new Member("node-1", folder.Path, 0, ShortLog);
        var load = new LargeWorkLoad(node);
        await node.StartAsync();
        await load.StoreAsync();
        await node.KillAsync();

        await using var container = new Container(node, 512);
        try
        {
            await node.StartAsync();
            long oldest = node.OldestLsn;
            await load.RunAsync();
            await Poll.UntilAsync("the merge of the largest values", () => node.OldestLsn > oldest);
            await load.CheckAsync();

            Assert.InRange(container.PeakMebibytes, 1, 511);
            Assert.Empty(node.Log.Find(0, "OutOfMemory"));
            Assert.All(load.Outcomes, one => Assert.Matches("^(ok$|TRYAGAIN |OOM |503 |SQLITE_NOMEM )", one.Outcome));
            Assert.All(
                (string[])["small", "large", "wide", "update", "documents"],
                kind => Assert.Contains((kind, LargeWorkLoad.Ok), load.Outcomes));
        }
        finally
        {
            output.WriteLine($"peak {container.PeakMebibytes} of 512 MiB\n{load}\n{node.Log.Tail()}");
        }
    }

    [Fact]
    public async Task Leaders_refuse_what_a_smaller_replica_has_no_memory_for_even_while_it_is_down()
    {
        using var nodes = new ThreeNodes(ShortLog);
        var small = nodes.All[2];
        await using var container = new Container(small, 256);
        var load = new MemoryLoad(nodes.All[0], nodes.All[1]);
        try
        {
            await nodes.StartAsync();
            await nodes.AreMembersAsync();
            await load.FillAsync(keysMax: 1_000_000);
            if (Scale.Long) await load.RunAsync(keysMax: load.Keys + 1);
            await nodes.IsWholeAsync();
            await small.KillAsync();
            await nodes.IsLedByTheLivingAsync();
            await Poll.UntilAsync("the limit of the small node", async () =>
                await load.FillAsync() is var error && error.Contains(small.Name, StringComparison.Ordinal) ? null : error);

            using var client = nodes.All[0].Connect();
            Assert.Contains("up to 18 MiB", (await client.CallAsync("SETRANGE", MemoryLoad.KeysOf(0).First(), "30000000", "x")).Text);
            await nodes.MakeWholeAsync();
            await DeletesMakeRoomAsync(client, load);
            Assert.InRange(container.PeakMebibytes, 1, 255);
        }
        finally
        {
            output.WriteLine($"peak {container.PeakMebibytes} MiB, {load.Keys} keys; {load}\n{nodes.Logs()}");
        }
    }

    [Fact]
    public async Task A_node_whose_keys_no_longer_fit_says_so_and_keeps_them()
    {
        using var folder = new Folder();
        using var node = new Member("node-1", folder.Path, 0);
        var load = new MemoryLoad(node);
        await node.StartAsync();
        await load.FillAsync(keysMax: 4_500_000); // 190 MiB
        await node.KillAsync();
        await using (new Container(node, 128))
        {
            node.Start();
            await Poll.UntilAsync(
                "the cause", () => Task.FromResult(node.Log.Find(0, "its keys do not fit 128 MiB").Length > 0 ? null : node.Log.Tail()));
            await node.KillAsync();
        }

        node.Variables.Clear();
        await node.StartAsync();
        using var client = node.Connect();
        Assert.Equal(load.Keys, Number((await client.AnswerAsync("DBSIZE")).Text));
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private static async Task<long> InfoAsync(Member node, string field)
    {
        using var client = node.Connect();
        return Number(Regex.Match((await client.CallAsync("INFO", "memory")).Text, field + @":(\d+)").Groups[1].Value);
    }

    private static async Task DeletesMakeRoomAsync(RespClient client, MemoryLoad load)
    {
        await load.FillAsync();
        for (int command = 0; command < 200; command++)
            Assert.Equal(ReplyKind.Integer, (await client.AnswerAsync(["DEL", .. MemoryLoad.KeysOf(command)])).Kind);
        await Poll.UntilAsync("a new key", async () => await client.CallAsync("SET", "new", "v") is { IsOk: false } no ? no.Text : null);
    }
}
