using Cluster.Bench.Compare.Parts;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Report;

/// <summary>Writes the report and, unless the options forbid it, the tables of the docs and the README's chart.</summary>
internal static class Publisher
{
    private const string Docs = "docs", Readme = "README.md", ChartName = "performance.svg";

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

        string path = Path.Combine(Docs, "performance.md");
        File.WriteAllText(path, tables.Aggregate(File.ReadAllText(path), (page, table) => Page.Replace(
            page, table.Name, options.IsWhole && table.Name != "summary" ? table.Text : $"{table.Text}\n\n{caption}")));
        if (!options.IsWhole) return;
        File.WriteAllText(
            Path.Combine(Docs, ChartName), Chart.Draw(results, $"All servers and clients share {Environment.ProcessorCount} cores."));
        File.WriteAllText(Readme, Page.Replace(File.ReadAllText(Readme), "chart",
            $"![Operations per second of one and of three nodes, beside Valkey, Garnet and etcd]({Docs}/{ChartName})"));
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
