using Cluster.Scenarios.Life.Plans;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Life;

/// <summary>The life of a careless operator that a seed plans. It has the variables of <see cref="LifeRunScenarios"/>.</summary>
[Trait("Tier", "3"), Trait("Needs", "minio")]
public class CarelessScenarios(ITestOutputHelper output)
{
    private const int UsualSeed = 1, UsualMinutes = 2;

    [Fact]
    public async Task A_careless_operator_does_no_harm()
    {
        int seed = Lives.Number("CLUSTER_LIFE_SEED", UsualSeed);
        var plan = Environment.GetEnvironmentVariable("CLUSTER_LIFE_PLAN") is { Length: > 0 } file
            ? Plan.Parse(await File.ReadAllTextAsync(file))
            : CarelessPlanner.Of(seed, TimeSpan.FromMinutes(Lives.Number("CLUSTER_LIFE_MINUTES", UsualMinutes)));
        var tally = await output.LiveAsync(plan);
        Assert.True(tally["tried.claims"] + tally["tried.refusals"] > 0, "no command was checked");
        Assert.True(tally["compared.restore"] > 0, "nothing was restored");
    }
}
