using Cluster.Simulation.Bugs;
using Cluster.Simulation.World;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Simulation;

/// <summary>A run without violations means something only if the checks can find bugs.</summary>
[Trait("Tier", "2")]
public sealed class PlantedBugTests(ITestOutputHelper output)
{
    /// <summary>Those with a script for reads are in the first tier.</summary>
    public static TheoryData<string> Bugs => [.. BugHunt.Names.Except(ReadCases.ByBug.Keys)];

    /// <summary>Any change of the engine's timing makes seeds stale. That is no defect, so it only costs a search.</summary>
    [Theory]
    [MemberData(nameof(Bugs))]
    public void A_planted_bug_is_found(string name)
    {
        var found = BugHunt.Find(name, RecordedSeeds.SeedsMax, RecordedSeeds.Of(name));

        Assert.NotNull(found);
        output.WriteLine(found.Message);
        if (found.Seed != (ulong)RecordedSeeds.Of(name))
        {
            output.WriteLine("The recorded seed is stale. To spare this search, run: "
                + "dotnet run -c Release --project tests/Cluster.Simulation -- --record tests/Cluster.Simulation/Bugs/seeds.json");
        }
    }

    [Fact]
    public void The_core_with_planted_bugs_has_the_shipped_effects_while_they_are_off()
    {
        for (ulong seed = 1; seed <= 4; seed++)
            Assert.Equal(DigestOf(seed), PlantedBuild.Call<ulong>(((Delegate)DigestOf).Method, seed));
    }

    private static ulong DigestOf(ulong seed)
    {
        var effects = new EffectDigest();
        using var world = new SimulatedWorld(new SimulationOptions { Seed = seed }) { Effects = effects };
        world.Run();
        return effects.Value;
    }
}
