using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Resharding;

/// <summary>Named writes while the shards of several moves are still kept.</summary>
[Trait("Tier", "2")]
public sealed class MovedSessionScenarios
{
    [Fact, Trait("Guarantee", "G34")]
    public async Task A_write_from_between_a_split_and_a_join_gets_its_reply_again()
    {
        using var cluster = ThreeNodes.Patient();
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        await Moves.RunAsync(cluster, "4");
        using var client = cluster.All[0].Connect();
        Dictionary<string, string> sessions = [];
        foreach (string key in Enumerable.Range(0, 4).Select(shard => Keys.TagOf(shard, 4)))
        {
            sessions[key] = (await client.AnswerAsync("CLUSTER", "SESSION", "NEW")).Text;
            Assert.Equal("1", await IncrementAsync(key, sessions[key]));
        }

        await Moves.RunAsync(cluster, "1");

        foreach (var (key, session) in sessions)
        {
            Assert.Equal("1", await IncrementAsync(key, session));
            Assert.Equal("2", await IncrementAsync(key, (await client.AnswerAsync("CLUSTER", "SESSION", "NEW")).Text));
        }

        async Task<string> IncrementAsync(string key, string session)
        {
            await client.AnswerAsync("CLUSTER", "SESSION", session, "1");
            return (await client.CallAsync("INCR", key)).Text;
        }
    }
}
