using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>
/// Counts the frames that a read costs on all three nodes together, with one client at each node in turn. A slow machine only adds
/// heartbeats and renewals, so the cheapest round counts.
/// </summary>
[Trait("Tier", "4")]
public sealed class ReadCostScenarios(ITestOutputHelper output)
{
    private const int RoundsMax = 10, ReadsPerRound = 500;
    private const double RoundTripBudget = 2.2;

    private static readonly string[][] Reads = [["GET", "string"], ["HGET", "hash", "field"]];

    [Theory]
    [InlineData("quorum", RoundTripBudget)]
    [InlineData("lease", 0.2)]
    public async Task A_read_takes_one_round_trip_at_any_voter_and_none_at_a_leader_with_a_lease(string reads, double leadersBudget)
    {
        using var cluster = ThreeNodes.Patient($"cluster.reads={reads}");
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        var leader = await cluster.LeaderOfMostAsync();
        using var writer = leader.Connect();
        await writer.SendAsync([["SET", "string", "value"], ["HSET", "hash", "field", "value"]]);
        await writer.ReceiveAsync(2);
        using var metrics = new MetricTotals(cluster, "cluster_link_sent_frames_total");
        List<string> above = [];
        foreach (var (node, read) in cluster.All.SelectMany(_ => Reads, (node, read) => (node, read)))
        {
            using var client = node.Connect();
            double each = double.MaxValue, budget = node == leader ? leadersBudget : RoundTripBudget;
            for (int round = 0; round < RoundsMax && each > budget; round++)
            {
                double[] frames = await metrics.DuringAsync(async () =>
                {
                    for (int i = 0; i < ReadsPerRound; i++)
                    {
                        await client.SendAsync([read]);
                        Assert.Equal("value", (await client.ReceiveAsync(1))[0].Text);
                    }
                });
                each = Math.Min(each, frames[0] / ReadsPerRound);
            }

            string line = $"frames for each {read[0]} at {(node == leader ? "the leader" : "a follower")}: {each:F2}, of {budget}";
            output.WriteLine(line);
            Assert.True(each > 0 || budget < 1, line);
            if (each > budget) above.Add(line);
        }

        Assert.Empty(above);
    }
}
