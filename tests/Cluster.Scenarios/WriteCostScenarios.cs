using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>
/// Counts what a replicated SET of 100 bytes costs on all three nodes together. One client waits for each pipeline, so a slow machine forms
/// no larger batches than a fast one. It only adds heartbeats, and therefore the cheapest round counts.
/// </summary>
[Trait("Tier", "4")]
public sealed class WriteCostScenarios(ITestOutputHelper output)
{
    private const int Rounds = 5, PipelinesPerRound = 200;

    private static readonly string[] Metrics =
    [
        "dotnet_allocated_bytes_total", "cluster_link_sent_frames_total", "cluster_link_sent_bytes_total",
        "cluster_storage_written_bytes_total",
    ];

    /// <summary>By the length of the pipeline, in the order of the metrics. Lower a budget when a change lowers the count.</summary>
    private static readonly (int Pipeline, double[] Budgets)[] Rows = [(1, [50_000, 5, 1700, 800]), (32, [2400, 0.26, 390, 1100])];

    [Fact]
    public async Task A_replicated_write_stays_within_its_budgets_of_allocations_frames_and_bytes()
    {
        using var cluster = new ThreeNodes();
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        using var metrics = new MetricTotals(cluster, Metrics);
        List<string> above = [];
        foreach (var (pipeline, budgets) in Rows)
        {
            List<double[]> rounds = [];
            while (rounds.Count < Rounds) rounds.Add(await CountAsync(cluster, metrics, pipeline));
            foreach (var (i, metric) in Metrics.Index())
            {
                double each = rounds.Min(round => round[i]);
                string line = $"{metric} for each SET in pipelines of {pipeline}: {each:F2}, with a budget of {budgets[i]}";
                output.WriteLine(line);
                Assert.True(each > 0, line);
                if (each > budgets[i]) above.Add(line);
            }
        }

        Assert.Empty(above);
    }

    private static async Task<double[]> CountAsync(ThreeNodes cluster, MetricTotals metrics, int pipeline)
    {
        using var client = (await cluster.LeaderOfMostAsync()).Connect();
        string[][] sets = [.. Enumerable.Range(0, pipeline).Select(key => (string[])["SET", $"key:{key:D12}", new string('v', 100)])];
        double[] totals = await metrics.DuringAsync(async () =>
        {
            for (int i = 0; i < PipelinesPerRound; i++)
            {
                await client.SendAsync(sets);
                Assert.All(await client.ReceiveAsync(pipeline), reply => Assert.True(reply.IsOk, reply.Text));
            }
        });
        return [.. totals.Select(total => total / (PipelinesPerRound * pipeline))];
    }
}
