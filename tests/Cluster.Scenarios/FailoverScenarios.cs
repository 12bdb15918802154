using System.Diagnostics;
using Cluster.Commands.Collections;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

[Collection(SharedClusterUsers.Name)]
public class FailoverScenarios(SharedCluster shared, ITestOutputHelper output)
{
    [Fact]
    [Trait("Guarantee", "G22")]
    public Task A_killed_leader_takes_no_acknowledged_write_with_it() => shared.RunAsync(output, async cluster =>
    {
        for (int round = 0; round < Scale.Rounds; round++)
        {
            await cluster.MakeWholeAsync();
            var leader = await cluster.LeaderOfMostAsync();
            await using var load = cluster.Load($"leader{round}");
            await load.MoreAsync(Scale.Writes);

            await leader.KillAsync();
            var led = await cluster.IsLedByTheLivingAsync();
            await load.MoreAsync(Scale.Writes);
            var writes = await load.StopAsync();

            output.WriteLine($"{writes.Count} writes, {load.Acknowledged} acknowledged; all shards led {led.TotalMilliseconds:F0} ms "
                + $"after the kill, longest pause {load.LongestPause.TotalMilliseconds:F0} ms");
            foreach (var survivor in cluster.Except(leader))
            {
                using var client = survivor.Connect();
                await WriteLoad.VerifyAsync(client, writes);
            }
        }
    });

    [Fact]
    public Task A_killed_follower_comes_back_with_all_that_was_written_meanwhile() => shared.RunAsync(output, async cluster =>
    {
        for (int round = 0; round < Scale.Rounds; round++)
        {
            await cluster.MakeWholeAsync();
            var follower = await cluster.LeaderOfFewestAsync();
            await using var load = cluster.Load($"follower{round}");
            await load.MoreAsync(Scale.Writes / 2);
            await follower.KillAsync();
            await load.MoreAsync(Scale.Writes);

            var clock = Stopwatch.StartNew();
            await follower.StartAsync();
            var ready = clock.Elapsed;
            await load.MoreAsync(Scale.Writes / 2);
            var writes = await load.StopAsync();
            await cluster.HasCaughtUpAsync(follower);
            output.WriteLine($"{writes.Count} writes, {load.Acknowledged} acknowledged; ready after {ready.TotalMilliseconds:F0} ms, "
                + $"caught up after {clock.Elapsed.TotalMilliseconds:F0} ms, longest pause {load.LongestPause.TotalMilliseconds:F0} ms");

            using var client = follower.Connect();
            Assert.True((await client.CallAsync("READONLY")).IsOk);
            await WriteLoad.VerifyAsync(client, writes);
        }
    });

    [Fact, Trait("Tier", "2")]
    public Task Without_a_majority_a_node_sends_its_clients_away_refuses_later_ones_and_returns_by_itself() =>
        shared.RunAsync(output, async cluster =>
    {
        var survivor = await cluster.LeaderOfMostAsync();
        using var early = survivor.Connect();
        Assert.Equal("OK", (await early.AnswerAsync("SET", "before", "1")).Text);

        var dead = cluster.Except(survivor);
        await Task.WhenAll(dead.Select(node => node.KillAsync()));
        await Assert.ThrowsAnyAsync<IOException>(early.ReceiveAsync);

        var clock = Stopwatch.StartNew();
        using (var late = survivor.Connect())
        {
            await late.SendAsync([["PING"], ["SET", "during", "2"], ["GET", "before"]]);
            var replies = await late.ReceiveAsync(3);
            Assert.StartsWith("LOADING this node reaches no leader", replies[0].Text);
            Assert.All(replies[1..], reply => Assert.True(reply.IsDefiniteRefusal, reply.ToString()));
        }

        Assert.InRange(clock.Elapsed, TimeSpan.Zero, 3 * ThreeNodes.WriteTimeout);
        await dead[0].StartAsync();
        await Poll.UntilAsync("it takes clients again", async () => await survivor.SendAsync("PING") is not "PONG" and var no ? no : null);
        using var client = survivor.Connect();
        Assert.Equal("1", (await client.AnswerAsync("GET", "before")).Text);
        Assert.Equal(ReplyKind.Nil, (await client.AnswerAsync("GET", "during")).Kind);
        Assert.Equal("OK", (await client.AnswerAsync("SET", "after", "3")).Text);
    });

    [Fact, Trait("Tier", "2")]
    public async Task Without_a_majority_each_error_says_what_is_known_and_service_returns_by_itself()
    {
        using var own = new ThreeShards();
        await own.RunAsync(output, AnswersWithoutMajorityAsync);
    }

    /// <summary>
    /// Commands queue up in the paused leader's sockets. On resuming, it reads them before it learns of the new leaders. It must not reply
    /// from stale state.
    /// </summary>
    [Fact, Trait("Tier", "2")]
    [Trait("Platform", "Linux")]
    public Task A_leader_that_slept_answers_nothing_stale_loses_nothing_and_rejoins() => shared.RunAsync(output, async cluster =>
    {
        var topology = await cluster.LedTopologyAsync();
        var sleeper = cluster.All.MaxBy(node => topology.LedBy(node.Name))!;
        int shards = topology.Shards.Length;
        string[] tags = [.. topology.Shards.Where(shard => shard.Leader == sleeper.Name).Select(shard => Keys.TagOf(shard.Shard, shards))];
        using var atSleeper = sleeper.Connect();
        using var atOther = cluster.Except(sleeper)[0].Connect();
        foreach (string tag in tags) Assert.Equal("OK", (await atSleeper.AnswerAsync("SET", $"{tag}:register", "old")).Text);

        sleeper.Process!.Send(Signal.Stop);
        var asleep = Stopwatch.StartNew();
        var awake = cluster.Except(sleeper);
        string[] names = [.. awake.Select(node => node.Name)];
        var led = await Poll.UntilAsync(
            "the others lead every shard",
            async () => (await awake[0].TopologyAsync()).NotLedBy(names) ?? (await awake[1].TopologyAsync()).NotLedBy(names));
        await using var load = new WriteLoad(awake.Select(node => node.RespPort), $"asleep{Stopwatch.GetTimestamp()}");
        await load.MoreAsync(Scale.Writes);
        foreach (string tag in tags) Assert.Equal("OK", (await atOther.AnswerAsync("SET", $"{tag}:register", "new")).Text);
        foreach (string tag in tags)
        {
            await atSleeper.SendAsync("GET", $"{tag}:register");
            await atSleeper.SendAsync("SET", $"{tag}:queued", "1");
        }

        await Poll.UntilAsync($"{sleeper.Name} is down", async () =>
        {
            var statuses = await Task.WhenAll(
                awake.Select(async node => (await node.TopologyAsync()).Nodes.First(row => row.Name == sleeper.Name).Status));
            return statuses.All(status => status == "down") ? null : string.Join(", ", statuses);
        });
        await Hold.ForAsync(Scale.Pause - asleep.Elapsed);
        sleeper.Process.Send(Signal.Continue);

        var outcomes = new List<Write>();
        foreach (string tag in tags)
        {
            var read = await atSleeper.ReceiveAsync();
            Assert.True(read.Text == "new" || read.IsDefiniteRefusal, $"GET {tag}:register: {read}");
            var written = await atSleeper.ReceiveAsync();
            Assert.True(written.IsOk || written.IsDefiniteRefusal || written.IsUnknownOutcome, $"SET {tag}:queued: {written}");
            outcomes.Add(new Write($"{tag}:queued",
                written.IsOk ? WriteOutcome.Acknowledged : written.IsDefiniteRefusal ? WriteOutcome.Refused : WriteOutcome.Unknown));
        }

        var whole = Stopwatch.StartNew();
        var writes = await load.StopAsync();
        await cluster.IsWholeAsync();
        await cluster.AreMembersAsync();
        output.WriteLine($"others led after {led.TotalMilliseconds:F0} ms; asleep for {asleep.Elapsed.TotalSeconds:F1} s; "
            + $"whole {whole.Elapsed.TotalMilliseconds:F0} ms after the answers; {load.Acknowledged} acknowledged, "
            + $"{outcomes.Count(write => write.Outcome == WriteOutcome.Acknowledged)} of {outcomes.Count} queued writes");
        await WriteLoad.VerifyAsync(atOther, writes);
        foreach (var (key, outcome) in outcomes)
        {
            var reply = await atOther.AnswerAsync("GET", key);
            Assert.False(reply.Kind == ReplyKind.Error, $"GET {key}: {reply}");
            if (outcome == WriteOutcome.Acknowledged) Assert.Equal("1", reply.Text);
            if (outcome == WriteOutcome.Refused)
                Assert.True(reply.Kind == ReplyKind.Nil, $"the write of {key} was refused for certain, and is there");
        }

        Assert.True((await atSleeper.CallAsync("READONLY")).IsOk);
        await WriteLoad.VerifyAsync(atSleeper, writes);
    });

    private async Task AnswersWithoutMajorityAsync(ThreeNodes cluster)
    {
        var survivor = await cluster.LeaderOfMostAsync();
        var topology = await survivor.TopologyAsync();
        int shards = topology.Shards.Length;
        using var client = survivor.Connect();
        string[] tags = [.. Enumerable.Range(0, shards).Select(shard => Keys.TagOf(shard, shards))];
        foreach (string tag in tags) Assert.Equal("OK", (await client.AnswerAsync("SET", $"{tag}:before", "1")).Text);

        var dead = cluster.Except(survivor);
        foreach (var node in dead) node.Process!.Send(Signal.Kill);
        foreach (var node in dead) await node.Process!.ExitCodeAsync();

        // One connection per command, so that no reply waits for another command's timeout.
        var clock = Stopwatch.StartNew();
        var clients = tags.Concat(tags).Select(_ => survivor.Connect()).ToArray();
        for (int i = 0; i < shards; i++)
        {
            await clients[i].SendAsync("SET", $"{tags[i]}:during", "2");
            await clients[shards + i].SendAsync("GET", $"{tags[i]}:before");
        }

        var writes = new Reply[shards];
        for (int i = 0; i < shards; i++)
        {
            writes[i] = await clients[i].ReceiveAsync();
            Assert.True(writes[i].IsDefiniteRefusal || writes[i].IsUnknownOutcome, $"SET in shard {i}: {writes[i]}");
            if (writes[i].IsUnknownOutcome)
                Assert.Matches($"^UNKNOWN outcome unknown, shard={i} term=[0-9]+ lsn=([0-9]+|[?])$", writes[i].Text);
            var read = await clients[shards + i].ReceiveAsync();
            Assert.True(read.IsDefiniteRefusal, $"GET in shard {i}: {read}");
        }

        output.WriteLine(
            $"answered after {clock.Elapsed.TotalMilliseconds:F0} ms: {string.Join("; ", writes.Select(reply => reply.Text).Distinct())}");
        Assert.InRange(clock.Elapsed, TimeSpan.Zero, 3 * ThreeNodes.WriteTimeout);
        foreach (var each in clients) each.Dispose();
        await survivor.SendsClientsAwayAsync();

        await dead[0].StartAsync();
        await cluster.IsLedByTheLivingAsync();
        using var later = survivor.Connect();
        for (int i = 0; i < shards; i++)
        {
            Assert.Equal("1", (await later.AnswerAsync("GET", $"{tags[i]}:before")).Text);
            var during = await later.AnswerAsync("GET", $"{tags[i]}:during");
            Assert.False(during.Kind == ReplyKind.Error, during.ToString());
            if (writes[i].IsDefiniteRefusal) Assert.True(during.Kind == ReplyKind.Nil, $"shard {i} has what it refused with {writes[i]}");
            Assert.Equal("OK", (await later.AnswerAsync("SET", $"{tags[i]}:after", "3")).Text);
        }
    }

    private sealed class ThreeShards : SharedCluster
    {
        private protected override ThreeNodes NewNodes() => new("cluster.shards=3");
    }
}
