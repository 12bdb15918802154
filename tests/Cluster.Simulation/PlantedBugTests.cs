using Cluster.Simulation.Bugs;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Simulation;

/// <summary>A run without violations means something only if the checks can find bugs.</summary>
public sealed class PlantedBugTests(ITestOutputHelper output)
{
    private const int SeedsMax = 3000;

    public static TheoryData<string> Bugs => [.. BugHunt.Names];

    [Theory]
    [MemberData(nameof(Bugs))]
    public void A_planted_bug_is_found(string name)
    {
        var found = BugHunt.Find(name, SeedsMax);

        Assert.NotNull(found);
        output.WriteLine(found.Message);
    }
}
