using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Operator tasks on a serving cluster of four nodes. Each scenario starts with a balanced placement.</summary>
[Trait("Tier", "3")]
public class LifeScenarios(LifeScenarios.Nodes nodes, ITestOutputHelper output) : IClassFixture<LifeScenarios.Nodes>
{
    private const int Shards = 2;
    private const int CopyBytesPerSecond = 2 << 20;

    /// <summary>The burst allowed on top of the rate limit.</summary>
    private const int BurstBytes = 2 << 20;
    private const int ValueBytes = 64 << 10;
    private const int ValuesPerShard = 128;

    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(60) };

    [Fact]
    public Task A_drain_is_cancelled_under_load_without_losing_a_write() => nodes.RunAsync(output, async cluster =>
    {
        var all = cluster.All;
        await using var load = new RetryingLoad(all.Select(node => node.RespPort), "drained");
        await load.MoreAsync(Scale.Writes);
        using var client = all[0].Connect();
        Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "DRAIN", "node-4")).Text);
        await Poll.UntilAsync("its replicas are on their way", async () =>
        {
            var placement = (await all[1].TopologyAsync()).Placement!;
            return placement.Moving > 0 && DutyOf(placement) == "draining"
                ? null
                : $"{placement.Moving} move, node-4 is {DutyOf(placement)}";
        });
        Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "DRAIN", "node-4", "CANCEL")).Text);
        await cluster.IsSettledOnAsync(all);
        Assert.Equal("serving", DutyOf((await all[0].TopologyAsync()).Placement!));
        await load.MoreAsync(Scale.Writes);
        await load.StopAsync();
        await load.VerifyAsync(client);
        output.WriteLine(
            $"{load.Acknowledged} written, {load.Refusals} refused, longest pause {load.LongestPause.TotalMilliseconds:F0} ms");
        Assert.Equal(0, load.Unknown);
    });

    [Fact]
    public Task A_rebalance_keeps_its_bandwidth_limit_and_reports_progress() => nodes.RunAsync(output, async cluster =>
    {
        var all = cluster.All;
        using var client = all[0].Connect();
        var clock = Stopwatch.StartNew();
        Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "DRAIN", "node-4")).Text);
        bool moving = false, copying = false;
        await Poll.UntilAsync("node-4 is empty", async () =>
        {
            var topology = await all[1].TopologyAsync();
            moving |= topology.Placement!.Moving > 0;
            copying |= topology.Shards.Any(
                shard => shard.Replicas.Any(replica => replica.AppliedLsn > 0 && replica.AppliedLsn < shard.CommitLsn));
            return topology.Placement.Nodes.Single(row => row.Node == "node-4") is { Replicas: 0 } && topology.Placement.Moving == 0
                ? null
                : $"{topology.Placement.Moving} move";
        });
        // At least one whole shard has left a node.
        double least = ((double)ValueBytes * ValuesPerShard - BurstBytes) / CopyBytesPerSecond;
        output.WriteLine($"empty after {clock.Elapsed.TotalSeconds:F1} s, with the limit {least:F1} s at least");
        Assert.True(clock.Elapsed.TotalSeconds >= least, "the limit was passed");
        Assert.True(moving && copying, $"moving seen: {moving}, a copy under way seen: {copying}");
        Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "DRAIN", "node-4", "CANCEL")).Text);
    });

    [Fact]
    public Task A_long_poll_of_the_topology_returns_on_a_change_or_at_its_timeout() => nodes.RunAsync(output, async cluster =>
    {
        var all = cluster.All;
        long epoch = 0;
        var clock = new Stopwatch();

        // The planner may still be balancing the leaders, and each of its steps ends a wait.
        await Poll.UntilAsync("a wait returns the same epoch", async () =>
        {
            epoch = (await all[2].TopologyAsync()).Epoch;
            clock.Restart();
            string reply = await AskAsync($"after={epoch}&wait=1");
            return reply.Contains($"\"epoch\":{epoch},", StringComparison.Ordinal) ? null : reply;
        });
        Assert.InRange(clock.Elapsed.TotalSeconds, 0.9, 25);

        clock.Restart();
        var waits = AskAsync($"after={epoch}");
        using var client = all[0].Connect();
        Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "DRAIN", "node-4")).Text);
        Assert.DoesNotContain($"\"epoch\":{epoch},", await waits, StringComparison.Ordinal);
        Assert.InRange(clock.Elapsed.TotalSeconds, 0, 25);
        Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "DRAIN", "node-4", "CANCEL")).Text);

        Task<string> AskAsync(string query) => Http.GetStringAsync($"http://127.0.0.1:{all[2].HttpPort}/api/topology?view=local&{query}");
    });

    [Fact]
    [Trait("Guarantee", "G20")]
    public Task A_read_after_a_bookmark_sees_its_write_during_a_resync() => nodes.RunAsync(output, async cluster =>
    {
        var all = cluster.All;
        var shard = (await cluster.LedTopologyAsync()).Shards[0];
        var anew = all.First(node => node.Name != shard.Leader && shard.Replicas.Any(replica => replica.Node == node.Name));
        await anew.KillAsync();
        Directory.Delete(Path.Combine(anew.Folder, "shard-0000"), recursive: true);
        anew.Start();
        await Poll.UntilAsync($"{anew.Name} serves clients", async () =>
        {
            using var asks = anew.Connect();
            var reply = await asks.CallAsync("PING");
            return reply.Text == "PONG" ? null : reply.ToString();
        });

        string key = $"{Keys.TagOf(0, Shards)}newest";
        using var writer = all.First(node => node.Name == shard.Leader).Connect();
        using var reader = anew.Connect();
        Assert.True((await reader.AnswerAsync("READONLY")).IsOk);
        int elsewhere = 0, rounds = 0;
        for (bool isWhole = false; ; rounds++)
        {
            Assert.True((await writer.AnswerAsync("SET", key, $"{rounds}")).IsOk);
            string bookmark = (await writer.AnswerAsync("CLUSTER", "BOOKMARK")).Text;
            Assert.True((await reader.AnswerAsync("CLUSTER", "WAITBOOKMARK", bookmark)).IsOk);
            Assert.Equal($"{rounds}", (await reader.AnswerAsync("GET", key)).Text);
            // Repeat once after the node has become ready.
            if (isWhole) break;
            isWhole = (await reader.AnswerAsync("CLUSTER", "STALENESS", key)).Text.Contains("copy-needed=0", StringComparison.Ordinal);
            if (!isWhole) elsewhere++;
        }

        output.WriteLine($"{elsewhere} of {rounds} reads while {anew.Name} was being made anew");
        Assert.True(elsewhere > 0);
    });

    private static string DutyOf(PlacementPart placement) => placement.Nodes.Single(row => row.Node == "node-4").Duty;

    /// <summary>The cluster, with shards so large that a copy takes a few seconds.</summary>
    public sealed class Nodes : IDisposable
    {
        private GrowingCluster? _cluster;

        internal async Task RunAsync(ITestOutputHelper output, Func<GrowingCluster, Task> scenario)
        {
            try
            {
                if (_cluster is null)
                {
                    _cluster =
                        new GrowingCluster(nodes: 4, $"cluster.shards={Shards}", $"cluster.copy-bytes-per-second={CopyBytesPerSecond}");
                    await _cluster.All[0].StartAsync();
                    await Task.WhenAll(_cluster.All[1..].Select(node => node.StartAsync()));
                    await _cluster.IsSettledOnAsync(_cluster.All);
                    await FillAsync(_cluster.All[0]);
                }

                await _cluster.IsSettledOnAsync(_cluster.All);
                await scenario(_cluster);
            }
            catch
            {
                output.WriteLine(_cluster!.Logs());
                _cluster.Dispose();
                _cluster = null;
                throw;
            }
        }

        public void Dispose() => _cluster?.Dispose();

        private static async Task FillAsync(Member node)
        {
            using var client = node.Connect();
            string value = new('v', ValueBytes);
            for (int shard = 0; shard < Shards; shard++)
            {
                string tag = Keys.TagOf(shard, Shards);
                for (int i = 0; i < ValuesPerShard; i++) Assert.True((await client.AnswerAsync("SET", $"{tag}{i}", value)).IsOk);
            }
        }
    }
}
