using Cluster.Actors.Shards.Core;
using Cluster.Simulation.Bugs;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Simulation;

/// <summary>A run without violations means something only if the checks can find bugs.</summary>
public sealed class PlantedBugTests(ITestOutputHelper output)
{
    private const int SeedsMax = 3000;

    /// <summary>Where the search for a rare bug begins. An outdated seed only costs time: `--planted 3000` prints new ones.</summary>
    private static readonly Dictionary<string, int> LikelySeeds = new()
    {
        [nameof(PlantedBug.VoteByLsnAlone)] = 67,
        [nameof(PlantedBug.LeaseFromReceiveTime)] = 32,
        [nameof(PlantedBug.LeaseKeptAfterTimeoutNow)] = 42,
        [nameof(PlantedBug.HintHonouredUnderLease)] = 46,
        [nameof(PlantedBug.RestWithoutMajority)] = 119,
        [nameof(SeamBug.ParkedEchoCountsFromNow)] = 122,
        [nameof(SeamBug.ReadAfterSeal)] = 2197,
        [nameof(SeamBug.OwnersCollide)] = 60,
        [nameof(SeamBug.WatchOfParentPasses)] = 271,
        [nameof(SeamBug.RenameMissed)] = 92,
        [nameof(SeamBug.SessionOfParentAccepted)] = 443,
    };

    public static TheoryData<string> Bugs => [.. BugHunt.Names];

    [Theory]
    [MemberData(nameof(Bugs))]
    public void A_planted_bug_is_found(string name)
    {
        var found = BugHunt.Find(name, SeedsMax, LikelySeeds.GetValueOrDefault(name, 1));

        Assert.NotNull(found);
        output.WriteLine(found.Message);
    }
}
