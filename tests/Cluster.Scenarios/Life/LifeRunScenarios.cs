using Cluster.Scenarios.Life.Plans;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Life;

/// <summary>The life that a seed plans. docs/life-run.md has the variables, which .ci/life sets.</summary>
[Trait("Tier", "2"), Trait("Needs", Lives.Tools + " releases")]
public class LifeRunScenarios(ITestOutputHelper output)
{
    /// <summary>A change of the steps changes each seed's plan. <see cref="PlanTests"/> then names seeds to choose from.</summary>
    internal const int UsualSeed = 795_740;

    private const int UsualMinutes = 2;

    [Fact]
    [Trait("Guarantee", "G1"), Trait("Guarantee", "G3"), Trait("Guarantee", "G5"), Trait("Guarantee", "G30")]
    public async Task A_seeded_life_keeps_every_write_and_all_that_the_cluster_says_is_true()
    {
        int seed = Lives.Number("CLUSTER_LIFE_SEED", UsualSeed);
        var plan = Environment.GetEnvironmentVariable("CLUSTER_LIFE_PLAN") is { Length: > 0 } file
            ? Plan.Parse(await File.ReadAllTextAsync(file))
            : Planner.Of(seed, TimeSpan.FromMinutes(Lives.Number("CLUSTER_LIFE_MINUTES", UsualMinutes)));
        var tally = await output.LiveAsync(plan);
        List<string> checks =
            ["compared.data", "compared.restore", "compared.exported-keys", "expiry.expired", "scan.keys", "tried.healthy"];
        if (plan.Founding.HasRegions) checks.Add("policy.regions-2.acknowledged");
        Assert.All(checks, name => Assert.True(tally[name] > 0, $"nothing was checked for {name}"));
    }

    internal static Plan UsualPlanOf(int seed) => Planner.Of(seed, TimeSpan.FromMinutes(UsualMinutes));
}
