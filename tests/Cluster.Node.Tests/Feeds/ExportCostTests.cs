using System.Globalization;
using System.Text.RegularExpressions;
using Cluster.Node.Tests.Import;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Import;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;
using Poll = Cluster.Scenarios.Harness.Poll;

namespace Cluster.Node.Tests.Feeds;

/// <summary>
/// Each write runs in Valkey, in the cluster without a feed, and in the cluster with a live export. Processor time is only printed.
/// </summary>
[Trait("Tier", "4"), Trait("Needs", "valkey")]
public sealed class ExportCostTests(RunningNode node, ITestOutputHelper output) : MoveFixture(node)
{
    [Fact]
    public async Task An_export_changes_no_reply_to_a_write_of_a_large_value_and_leaves_the_target_equal()
    {
        using var reference = await RedisServer.StartAsync("valkey-9");
        using var target = await RedisServer.StartAsync("valkey-9");
        var inValkey = await MeasureAsync(reference.Port, () => MicrosAsync(reference));
        var withoutFeed = await MeasureAsync(Port, () => Task.FromResult(0L));
        await RunAsync("FLUSHALL");
        using var exporter = await LiveExportTests.FollowAsync(Port, target);
        int marks = 0;
        var withFeed = await MeasureAsync(Port, async () =>
        {
            await RunAsync($"SET {{large}}mark {++marks}");
            await Poll.UntilAsync("the target has the later write of that shard", async () =>
                (await target.RunAsync("GET {large}mark"))[0].Text == $"{marks}" ? null : "not yet");
            return await MicrosAsync(target);
        });
        await ExpectAsync(0, "clients can switch now", LiveExportTests.Export("--finish", Port, target));

        Contents.AssertEqual(await Contents.OfAsync([Port]), await Contents.OfAsync([target.Port]));
        for (int i = 0; i < LargeValues.Writes.Length; i++)
        {
            output.WriteLine($"{LargeValues.Writes[i]}: {inValkey[i].Cost} µs in Valkey, {withFeed[i].Cost} µs in the target");
            Assert.Equal((inValkey[i].Reply, inValkey[i].Reply), (withoutFeed[i].Reply, withFeed[i].Reply));
        }
    }

    [Fact]
    public async Task A_write_that_is_too_large_for_a_note_reaches_the_target()
    {
        using var target = await RedisServer.StartAsync("valkey-9");
        using var exporter = await LiveExportTests.FollowAsync(Port, target);

        await RunAsync("SET before 1", "EVAL for\ti=1,70\tdo\tredis.call('rpush',KEYS[1],string.rep(i%10,2^20))\tend 1 large");
        await RunAsync("DEL before", "LTRIM large 69 -1", "SET after 1");
        await ExpectAsync(0, "clients can switch now", LiveExportTests.Export("--finish", Port, target));

        Assert.Equal("1", (await target.RunAsync("LLEN large"))[0].Text);
        Contents.AssertEqual(await Contents.OfAsync([Port]), await Contents.OfAsync([target.Port]));
    }

    private static async Task<List<(string Reply, long Cost)>> MeasureAsync(int port, Func<Task<long>> counter)
    {
        Assert.Empty(await EveryWrite.RunAsync(port, 0, "large", LargeValues.Filling));
        List<(string, long)> measured = [];
        long before = await counter();
        foreach (string command in LargeValues.Writes)
        {
            var replies = await Contents.RunAsync(port, command.Replace("@", "{large}"));
            long after = await counter();
            measured.Add(($"{replies[0]}", after - before));
            before = after;
        }

        return measured;
    }

    /// <summary>In the commands that change data. The export's own state and the test's looks do not count.</summary>
    private static async Task<long> MicrosAsync(RedisServer server) => Regex
        .Matches((await server.RunAsync("INFO commandstats"))[0].Text, @"cmdstat_(?!exec|eval|info|h?get:|select).*?usec=(\d+)")
        .Sum(match => long.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture));
}
