namespace Cluster.Simulation.Bugs;

/// <summary>A Markdown table with the first seed that finds each planted bug.</summary>
internal static class PlantedReport
{
    /// <summary>Returns false if a bug is not found.</summary>
    public static bool Write(TextWriter page, IEnumerable<string> bugs, int seedsMax)
    {
        bool foundAll = true;
        page.WriteLine("| planted bug | first seed | violation |");
        page.WriteLine("|---|---:|---|");
        foreach (string bug in bugs)
        {
            var found = BugHunt.Find(bug, seedsMax);
            foundAll &= found is not null;
            page.WriteLine($"| {bug} | {found?.Seed} | {found?.Violation.Split('\n')[0] ?? $"not found in {seedsMax} seeds"} |");
        }

        return foundAll;
    }
}
