using Cluster.Scenarios.Life.Plans;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Life;

/// <summary>The life of a careless operator. The variables of <see cref="LifeRunScenarios"/> choose another than the kept one.</summary>
[Trait("Tier", "3"), Trait("Needs", "minio")]
public class CarelessScenarios(ITestOutputHelper output)
{
    /// <summary>Each of these mistakes has once done harm.</summary>
    private const string KeptPlan = """
        found 1 careless
        slip rotate-authority machine-off 1 hasty
        slip rotate-authority foreign 1
        slip own-authority sha-1 1
        slip own-authority not-critical 1
        slip restore stale 2
        slip restore foreign 2
        slip rotate-credentials unchanged 1
        slip rotate-credentials no-deletes 1
        slip set-archive no-bucket 1
        slip order-archive foreign 1
        slip order-limit no-unit 1
        slip redeploy incomplete 1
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
