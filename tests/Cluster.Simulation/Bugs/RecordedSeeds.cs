using System.Text.Json;

namespace Cluster.Simulation.Bugs;

/// <summary>For each planted bug, a seed that has found it. The build embeds the file.</summary>
internal static class RecordedSeeds
{
    public const int SeedsMax = 3000;

    private static readonly JsonSerializerOptions Format = new() { WriteIndented = true, NewLine = "\n" };
    private static readonly Dictionary<string, int> Seeds = Read();

    public static int Of(string bug) => Seeds.GetValueOrDefault(bug, 1);

    /// <summary>Keeps the seeds that still find their bugs, and replaces the others. Returns false if a bug is not found.</summary>
    public static bool Record(string path, TextWriter progress)
    {
        var seeds = new SortedDictionary<string, ulong>(StringComparer.Ordinal);
        var hunts = BugHunt.Names.AsParallel().WithMergeOptions(ParallelMergeOptions.NotBuffered);
        foreach (var (bug, found) in hunts.Select(static bug => (bug, BugHunt.Find(bug, SeedsMax, Of(bug)))))
        {
            progress.WriteLine($"{bug}: {found?.Message.Split('\n')[0] ?? $"not found in {SeedsMax} seeds"}");
            if (found is not null)
                seeds.Add(bug, found.Seed);
        }

        File.WriteAllText(path, JsonSerializer.Serialize(seeds, Format) + "\n");
        return seeds.Count == BugHunt.Names.Count();
    }

    private static Dictionary<string, int> Read()
    {
        using var file = typeof(RecordedSeeds).Assembly.GetManifestResourceStream("seeds.json")!;
        return JsonSerializer.Deserialize<Dictionary<string, int>>(file)!;
    }
}
