using Cluster.Scenarios.Life.Plans;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Life;

/// <summary>The life that a seed plans. docs/life-run.md has the variables, which .ci/life sets.</summary>
[Trait("Tier", "2"), Trait("Needs", Lives.Tools + " releases")]
public class LifeRunScenarios(ITestOutputHelper output)
{
    private const int UsualSeed = 2, UsualMinutes = 2;

    [Fact]
    [Trait("Guarantee", "G1"), Trait("Guarantee", "G3"), Trait("Guarantee", "G5"), Trait("Guarantee", "G30")]
    public Task A_seeded_life_keeps_every_write_and_all_that_the_cluster_says_is_true()
    {
        if (Environment.GetEnvironmentVariable("CLUSTER_LIFE_PLAN") is { Length: > 0 } file)
            return output.LiveAsync(Plan.Parse(File.ReadAllText(file)));
        var length = TimeSpan.FromMinutes(Lives.Number("CLUSTER_LIFE_MINUTES", UsualMinutes));
        return output.LiveAsync(Planner.Of(Lives.Number("CLUSTER_LIFE_SEED", UsualSeed), length));
    }
}
