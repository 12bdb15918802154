using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Two nodes cannot reach each other, and the third reaches both.</summary>
[Trait("Tier", "3")]
public class CutLinkScenarios(ITestOutputHelper output)
{
    [Fact]
    [Trait("Guarantee", "G28")]
    public async Task Leaders_move_to_the_node_that_reaches_both_ends_and_return_when_the_link_heals()
    {
        using var cluster = new FaultyCluster(3, "cluster.shards=6", "cluster.identity=cluster", "cluster.balance-leaders-after=1s");
        var (middle, ends) = (cluster.All[0], cluster.All[1..]);
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await cluster.AreMembersAsync();
            cluster.Network.Cut(CutKind.Silent, [1], [2]);
            foreach (var end in ends)
            {
                await Poll.UntilAsync($"{end.Name} says why", () => end.Log.Find(0, "runs, but has no link with this node").Length > 0);
                using var client = end.Connect();
                await Poll.UntilAsync($"{end.Name} serves every shard", async () =>
                {
                    await client.SendAsync(Enumerable.Range(0, 60).Select(i => (string[])["SET", $"key:{i}", end.Name]));
                    return (await client.ReceiveAsync(60)).Where(reply => !reply.IsOk).Select(reply => reply.Text).FirstOrDefault();
                });
            }

            await Poll.UntilAsync("the middle leads all", async () => (await middle.TopologyAsync()).NotLedBy([middle.Name]), Poll.Seldom);
            using var direct = middle.Connect();

            // The middle learns of a penalty at its next tick. An end that gets the shard before that passes it back.
            await Poll.UntilAsync("a transfer to an end is refused", async () =>
            {
                await direct.SendAsync([["CLUSTER", "TRANSFER", "0", ends[0].Name]]);
                string? reply = (await direct.ReceiveAsync(1))[0].Text;
                return reply?.StartsWith("TRYAGAIN not every node can connect", StringComparison.Ordinal) == true ? null : $"got {reply}";
            }, Poll.Seldom);

            foreach (var end in ends) await middle.SparesAsync(end);
            await middle.KillAsync();
            await middle.StartAsync();
            await Poll.UntilAsync("an end sees the middle lead again, and not as failed", async () =>
            {
                var topology = await ends[0].TopologyAsync();
                string status = topology.Nodes.Single(node => node.Name == middle.Name).Status;
                return status is "up" or "joining" ? topology.NotLedBy([middle.Name]) : status;
            }, Poll.Seldom);
            Assert.All(ends, end => Assert.Empty(end.Log.Find(0, "new ActorSystem")));

            cluster.Network.Heal();
            await cluster.AreMembersAsync();
            await Poll.UntilAsync(
                "each node leads again", async () => (await middle.TopologyAsync()).LedBy(middle.Name) == 2 ? null : "not so", Poll.Seldom);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }
}
