using System.Text;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Runs;

/// <summary>The totals and coverage of a long run as Markdown tables.</summary>
internal static class SeedReport
{
    public static void Write(string path, SeedLedger ledger)
    {
        long seeds = Math.Max(1, ledger.Seeds);
        Dictionary<string, long> totals = ledger.Totals();
        List<string> failures = [.. ledger.Failures];
        var text = new StringBuilder();
        text.AppendLine("| | |");
        text.AppendLine("|---|---|");
        text.AppendLine($"| commit | {ledger.Commit} |");
        text.AppendLine($"| seeds | {ledger.Seeds}: {Ranges(ledger)} |");
        text.AppendLine($"| failed | {failures.Count} |");
        text.AppendLine($"| virtual hours | {totals.GetValueOrDefault(nameof(Coverage.VirtualSeconds)) / 3600.0:F1} |");
        double minutes = ledger.Blocks.Sum(static b => b.WallSeconds) / 60;
        text.AppendLine($"| wall time | {minutes:F1} min, {ledger.Blocks.Max(static b => b.Workers)} threads |");
        text.AppendLine($"| processor time per seed | {ledger.Blocks.Sum(static b => b.ProcessorSeconds) * 1000 / seeds:F0} ms |");
        text.AppendLine();
        text.AppendLine("| | total | per seed |");
        text.AppendLine("|---|---:|---:|");
        foreach ((string name, long count) in totals)
            text.AppendLine($"| {name} | {count} | {(double)count / seeds:F2} |");
        foreach (string failure in failures)
            text.AppendLine().AppendLine("```").AppendLine(failure).AppendLine("```");
        File.WriteAllText(path, text.ToString());
    }

    /// <summary>Merges adjacent blocks.</summary>
    private static string Ranges(SeedLedger ledger)
    {
        var ranges = new List<(ulong First, ulong End)>();
        foreach (SeedBlock block in ledger.Blocks.OrderBy(static b => b.First))
        {
            if (ranges.Count > 0 && ranges[^1].End == block.First)
                ranges[^1] = (ranges[^1].First, block.First + (ulong)block.Seeds);
            else
                ranges.Add((block.First, block.First + (ulong)block.Seeds));
        }

        return string.Join(", ", ranges.Select(static r => $"{r.First} to {r.End - 1}"));
    }
}
