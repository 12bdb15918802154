using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Nodes with the threads of a larger machine: several event loops, sync threads and merge threads.</summary>
[Trait("Tier", "2")]
public class ManyCoresScenarios(ITestOutputHelper output)
{
    [Fact]
    public async Task Nodes_sized_for_sixteen_cores_keep_every_acknowledged_write_when_a_leader_is_killed()
    {
        using var cluster = new ThreeNodes("cluster.shards=8", "cluster.identity=cluster");
        foreach (var node in cluster.All) node.Variables["DOTNET_PROCESSOR_COUNT"] = "16";
        try
        {
            await cluster.StartAsync();
            var leader = await cluster.LeaderOfMostAsync();
            await using var load = cluster.Load("cores");
            await load.MoreAsync(Scale.Writes);
            await leader.KillAsync();
            await cluster.IsLedByTheLivingAsync();
            await load.MoreAsync(Scale.Writes);
            await leader.StartAsync();
            await load.MoreAsync(Scale.Writes);
            var writes = await load.StopAsync();

            foreach (var node in cluster.All)
            {
                using var client = node.Connect();
                await WriteLoad.VerifyAsync(client, writes);
                Assert.NotEmpty(node.Log.Find(0, "threads for 16 cores: event-loops 8, sync 4"));
            }
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }
}
