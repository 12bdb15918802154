using Cluster.Bench.Compare.Parts;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Report;

/// <summary>Writes the report and, unless the options forbid it, the published tables and the manual's chart.</summary>
internal static class Publisher
{
    private const string SummaryPage = "docs/performance.md", TablesPage = "bench/results.md", ChartFile = "docs/performance.svg";

    public static void Write(Session session, Results results, IEnumerable<string> versions)
    {
        var options = session.Options;
        var tables = Tables.Of(results, options).ToArray();
        string origin = $"`{options.Command}`.";
        string caption = Page.Wrap($"{origin} {Machine(options)} {string.Join(", ", [.. versions, $".NET {Environment.Version}"])}. "
            + (session.Missing.Count > 0 ? $"Missing: {string.Join(", ", session.Missing)}. " : "") + options.Note);
        string report = string.Join("\n\n",
            ["# Benchmark", caption, .. tables.Select(table => $"## {table.Name}\n\n{table.Text}"), .. session.Problems]) + "\n";
        Console.Write(report);
        string file = Path.GetFullPath(options.Report ?? "artifacts/reports/bench.md");
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, report);
        if (options.Report is not null || options.At is not []) return;

        // Counts serve to compare two builds, so only the report has them.
        foreach (var table in tables.Where(table => !table.Name.StartsWith("counts-", StringComparison.Ordinal)))
        {
            bool isSummary = table.Name == "summary";
            string page = isSummary ? SummaryPage : TablesPage;
            string text = options.IsWhole && !isSummary ? table.Text : $"{table.Text}\n\n{caption}";
            File.WriteAllText(page, Page.Replace(File.ReadAllText(page), table.Name, text));
        }

        if (!options.IsWhole) return;
        File.WriteAllText(ChartFile, Chart.Draw(results, $"All servers and clients share {Environment.ProcessorCount} cores."));
    }

    private static string Machine(Options options)
    {
        string processor = File.ReadLines("/proc/cpuinfo").Select(line => line.Split(": "))
            .FirstOrDefault(parts => parts[0].StartsWith("model name", StringComparison.Ordinal))?[1] ?? "unnamed";
        return $"{(options.At is [] ? "Servers and clients" : "Clients")} on {Environment.ProcessorCount} cores ({processor}), "
            + $"{GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / (double)(1 << 30):F0} GiB and "
            + $"{Workplace.Ask("findmnt", "--noheadings", "--output", "FSTYPE", "--target", "artifacts")}.";
    }
}
