using Cluster.Scenarios.Life.Plans;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Life;

/// <summary>The life of a careless operator. The variables of <see cref="LifeRunScenarios"/> choose another than the kept one.</summary>
[Trait("Tier", "3"), Trait("Needs", "minio")]
public class CarelessScenarios(ITestOutputHelper output)
{
    private const string KeptPlan = """
        found 1 careless
        slip keep typo 1
        slip slot few-rights 1 hasty
        slip rotate-secret ctrl-c 1
        slip import-sql taken 1
        slip early-repair too-early 1
        """;

    [Fact]
    public async Task A_careless_operator_does_no_harm()
    {
        string? file = Environment.GetEnvironmentVariable("CLUSTER_LIFE_PLAN");
        var plan = Lives.Number("CLUSTER_LIFE_SEED", -1) is >= 0 and var seed
            ? CarelessPlanner.Of(seed, TimeSpan.FromMinutes(Lives.Number("CLUSTER_LIFE_MINUTES", 2)))
            : Plan.Parse(file is { Length: > 0 } ? await File.ReadAllTextAsync(file) : KeptPlan);
        var tally = await output.LiveAsync(plan);
        Assert.True(tally["tried.claims"] + tally["tried.refusals"] > 0, "no command was checked");
        Assert.True(tally["compared.restore"] > 0, "nothing was restored");
    }
}
