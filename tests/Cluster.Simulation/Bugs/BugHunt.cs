using Cluster.PlantedBugs;
using Cluster.Simulation.Scripts;
using Cluster.Simulation.World;
using Finding = (ulong Seed, long Time, string Violation, System.Exception? Cause);

namespace Cluster.Simulation.Bugs;

/// <summary>Looks for a planted bug in runs that have the features which the bug needs.</summary>
internal static class BugHunt
{
    public static IEnumerable<string> Names =>
        Enum.GetNames<PlantedBug>().Concat(Enum.GetNames<SeamBug>()).Where(static name => name != nameof(SeamBug.None));

    /// <summary>The first violation in the seeds 1 to <paramref name="seedsMax"/>, tried in a circle, or null.</summary>
    public static SimulationFailedException? Find(string bug, int seedsMax, int first = 1)
    {
        var found = NeedsPlantedBuild(bug)
            ? PlantedBuild.Call<Finding?>(((Delegate)Search).Method, bug, seedsMax, first)
            : Search(bug, seedsMax, first);
        return found is var (seed, time, violation, cause) ? new SimulationFailedException(seed, time, violation, cause) : null;
    }

    public static bool NeedsPlantedBuild(string bug) => Enum.TryParse<PlantedBug>(bug, out _) && !PlantedBuild.IsCurrent;

    public static SimulationOptions OptionsOf(string bug, ulong seed)
    {
        var options = new SimulationOptions { Seed = seed, Shards = 1, Places = false, HasSlotHolders = false, Recovers = false };
        options =
            Enum.TryParse(bug, out SeamBug seam) ? options with { SeamBug = seam } : options with { CoreBug = Enum.Parse<PlantedBug>(bug) };
        options = options with { DamagesFiles = options.SeamBug == SeamBug.ChecksumSkipped, HasSmallPages = false };
        options = options with { HasDatabases = DatabaseBugs.Includes(options.SeamBug), ExpiresFields = false };
        options = options with { Moves = MoveBugs.Includes(options.SeamBug), FillsDisks = options.SeamBug == SeamBug.MarkNeedsSpace };
        options = options with { HasReaders = options.CoreBug == PlantedBug.ReaderCountsForQuorum };
        options = options with { HasUnequalTimeouts = false, FreezesClocks = false, LevelRaisedAt = long.MaxValue };
        if (ReadCases.ByBug.TryGetValue(bug, out var scripted))
            return scripted with { Seed = seed, CoreBug = options.CoreBug, SeamBug = options.SeamBug };
        options = options with { Evicts = options.SeamBug is SeamBug.PendingEvictionsForgotten or SeamBug.WatchSurvivesEviction };
        return (options.CoreBug, options.SeamBug) switch
        {
            (PlantedBug.LeaseFromReceiveTime or PlantedBug.HintHonouredUnderLease, _) => options with { Reads = ReadMode.Lease },
            (PlantedBug.LeaseKeptAfterTimeoutNow, _) => options with { Reads = ReadMode.Lease, LateTransfers = 1 },
            (_, SeamBug.ParkedEchoCountsFromNow) => options with { Parks = true, Reads = ReadMode.Lease },
            (PlantedBug.RestWithoutMajority, _) => options with { Rests = true, Parks = true },
            (_, SeamBug.ReadAfterSeal) =>
                options with { Reads = ReadMode.Lease, Scenario = Scenario.Scripted, Script = Script.Of(StaleRead.AfterSplit) },
            (_, SeamBug.SessionOfParentAccepted) =>
                options with { Scenario = Scenario.Scripted, Script = Script.Of(RepeatedName.AfterSplit) },
            (_, SeamBug.MarkNeedsSpace) => options with { Scenario = Scenario.Scripted, Script = Script.Of(FullDiskTests.FillDuringMove) },
            (_, SeamBug.RenameMissed) => options with { Renames = true },
            (_, SeamBug.OwnersCollide) => options with { Shards = 2 },
            (_, SeamBug.MarkersDropped) => options with { HasSmallPages = true },
            (_, SeamBug.StaleEpochAccepted) => options with { Places = true },
            (_, SeamBug.OldGenerationAccepted) => options with { Recovers = true },
            (_, SeamBug.SlotAnsweredBeforeCommit or SeamBug.SlotFloorNotReplicated) => options with { HasSlotHolders = true },
            (_, SeamBug.TransferSkipsPendingReplies) => options with { Scenario = Scenario.Transfers, FaultIntervalMicros = 300_000 },
            (_, SeamBug.ReorderedReadReturned) => options with { Scenario = Scenario.LossyLinks, FaultMicros = 5_000_000 },
            (_, SeamBug.DependentReadRepeated or SeamBug.LostReplyNotRecorded) =>
                options with { Scenario = Scenario.Failovers, LevelRaisedAt = 0 },
            _ => options,
        };
    }

    private static Finding? Search(string bug, int seedsMax, int first)
    {
        for (int tried = 0; tried < seedsMax; tried++)
        {
            var options = OptionsOf(bug, (ulong)((first - 1 + tried) % seedsMax + 1));
            try
            {
                SimulatedWorld.Run(options);
            }
            catch (SimulationFailedException found) when (found.InnerException is not MissingMemberException)
            {
                // False checksums also mislead repairs and snapshots. Only a wrong value shows the bug that is meant.
                if (options.SeamBug == SeamBug.ChecksumSkipped && !found.Violation.Contains("value", StringComparison.Ordinal))
                    continue;

                // The finding counts only if the same run passes without the bug.
                SimulatedWorld.Run(options with { CoreBug = PlantedBug.None, SeamBug = SeamBug.None });
                return (found.Seed, found.Time, found.Violation, found.InnerException);
            }
        }

        return null;
    }
}
