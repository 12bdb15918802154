using System.Diagnostics;
using System.Globalization;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>
/// The long form measures the cost and reaction times of a cluster with the maximum shard count. The short form checks the behaviour with
/// fewer shards. docs/testing.md lists the limits.
/// </summary>
[Trait("Tier", "3")]
public class ManyShardsScenarios(ITestOutputHelper output)
{
    private static readonly int Shards = Scale.Long ? 1024 : 64;
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(Scale.Long ? 10 : 0.1);

    [Fact]
    public async Task A_cluster_with_many_shards_spreads_topology_changes_and_fails_over()
    {
        using var cluster = new ThreeNodes($"cluster.shards={Shards}", "cluster.identity=cluster");
        using var http = new HttpClient();
        try
        {
            var clock = Stopwatch.StartNew();
            await cluster.StartAsync();
            output.WriteLine($"three nodes with {Shards} shards ready after {clock.Elapsed.TotalSeconds:F1} s");

            // Idle shards are parked after five seconds.
            await Hold.ForAsync(Window);
            double[] before = await CpuAsync();
            await Hold.ForAsync(Window);
            double[] after = await CpuAsync();
            double[] memory = await MetricAsync("process_resident_memory_bytes");
            for (int i = 0; Scale.Long && i < 3; i++)
                output.WriteLine($"{cluster.All[i].Name}: idle {(after[i] - before[i]) / Window.TotalSeconds * 100:F1} % of a core, "
                    + $"{memory[i] / (1 << 20):F0} MiB");

            long epoch = (await cluster.All[0].TopologyAsync()).Epoch;
            var others = cluster.All[1..].Select(node =>
                http.GetStringAsync($"http://127.0.0.1:{node.HttpPort}/api/topology?view=local&after={epoch}")).ToArray();
            using (var client = cluster.All[0].Connect())
            {
                clock.Restart();
                // Three nodes cannot hold a fourth replica, so only the desired count changes.
                Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "REPLICAS", "4")).Text);
                await Task.WhenAll(others);
            }

            var change = clock.Elapsed;
            output.WriteLine($"a change of the meta shard is at all nodes after {change.TotalMilliseconds:F0} ms");

            var leader = await cluster.LeaderOfMostAsync();
            int led = (await leader.TopologyAsync()).LedBy(leader.Name);
            clock.Restart();
            await leader.KillAsync();
            await cluster.IsLedByTheLivingAsync();
            var back = clock.Elapsed;
            output.WriteLine($"{led} shards of the killed {leader.Name} have other leaders after {back.TotalSeconds:F2} s");

            if (!Scale.Long) return;
            for (int i = 0; i < 3; i++)
            {
                Assert.InRange((after[i] - before[i]) / Window.TotalSeconds, 0, 0.10);
                Assert.InRange(memory[i], 0, 400 << 20);
            }

            Assert.InRange(change.TotalSeconds, 0, 1);
            Assert.InRange(back.TotalSeconds, 0, 5);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }

        Task<double[]> CpuAsync() => MetricAsync("process_cpu_seconds_total");

        async Task<double[]> MetricAsync(string name)
        {
            string[] texts =
                await Task.WhenAll(cluster.All.Select(node => http.GetStringAsync($"http://127.0.0.1:{node.HttpPort}/metrics")));
            return
            [
                .. texts.Select(text =>
                    double.Parse(
                        text.Split('\n').First(line => line.StartsWith(name + " ", StringComparison.Ordinal))[(name.Length + 1)..],
                        CultureInfo.InvariantCulture))
            ];
        }
    }
}
