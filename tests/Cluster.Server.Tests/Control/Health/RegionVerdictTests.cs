using Cluster.Replication;
using Cluster.Server.Control.Health;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Control.Health;

public sealed class RegionVerdictTests
{
    /// <param name="regions">A letter for each node, or a dot for none.</param>
    [Theory]
    [InlineData("+++ +++", "aaa", "quorum", null, null)]
    [InlineData("+++ +++", "aa.", "quorum", null, null)]
    [InlineData("+++ +++", "abc", "quorum", "", null)]
    [InlineData("+++ +++", "ab.", "quorum", "", null)]
    [InlineData("+++ +++", "aab", "quorum", "a", "region a stops writes (shards meta, 0): of two regions, one is always needed")]
    [InlineData("+++++ +..++", "aaabc", "quorum", "a", "(shard meta): it has half of their voters")]
    [InlineData("+++ ++b", "abc", "quorum", "a b", "(shard 0): a replica is out of service. That ends when all replicas are in service")]
    [InlineData("+++ +++", "abc", "regions 3", "a b c", "the commit policy needs it")]
    public void The_advice_names_each_needed_region_and_its_cause(
        string shards, string regions, string policy, string? needed, string? text)
    {
        Assert.True(WritePolicy.TryParse(policy, out var parsed));
        var health = ClusterHealthTests.Of(shards, regions: regions) with { Policies = [parsed] };
        Assert.Equal(needed, RegionVerdict.Needed(health) is { } some ? string.Join(' ', some) : null);
        Assert.Contains(text ?? "none", RegionVerdict.AdviceOn(health).Select(advice => advice.ToString()).FirstOrDefault("none"));
        Assert.Equal(needed == "", health.Summary.EndsWith("It survives the loss of any one region.", StringComparison.Ordinal));
    }

    [Fact]
    public void Every_shard_commits_without_a_region_that_is_not_needed_and_with_whole_links_without_no_other()
    {
        for (int seed = 1; seed <= Loops.Of(2_000); seed++)
        {
            var health = ClusterHealthTests.RandomCluster(new Random(seed));
            if (RegionVerdict.Needed(health) is not { } needed) continue;
            bool hasCut = health.Nodes.Any(node => !node.Unheard.IsEmpty);
            foreach (var region in health.Shards.SelectMany(shard => shard.VoterNodes).GroupBy(node => node.Region))
            {
                bool commits = health.Shards.All(shard => ClusterHealthTests.Commits(health, shard, shard.Voters, [.. region]));
                Assert.True(needed.Contains(region.Key) ? !commits || hasCut : commits, $"seed {seed}: {region.Key}");
            }
        }
    }
}
