using System.Xml.Linq;

namespace Cluster.TestPlan;

/// <summary>artifacts/test-results: the plan that .ci/steps follows, and what it leaves.</summary>
internal sealed class RunFolder(string path)
{
    /// <summary>Those of the batches, which have full loops.</summary>
    public List<TestResult> Results => ResultsIn(path);

    public List<TestResult> FirstTierResults => ResultsIn(Path.Combine(path, "first-tier"));

    public IEnumerable<string> Planned => File.ReadLines(Path.Combine(path, "planned"));

    public void WritePlan(IReadOnlyList<Batch> batches)
    {
        var tests = batches.SelectMany(batch => batch.Tests).ToList();
        foreach (var batch in batches) batch.Settings.Save(Path.Combine(path, batch.Name + ".runsettings"));
        File.WriteAllLines(Path.Combine(path, "batches"), batches.Select(batch => $"{batch.Name} {batch.Project} {batch.Needs}"));
        File.WriteAllLines(Path.Combine(path, "tools"), tests.SelectMany(test => test.Needs).Distinct().Order());
        File.WriteAllLines(Path.Combine(path, "planned"), tests.Select(test => test.FullName));
    }

    private static List<TestResult> ResultsIn(string folder) =>
        Directory.Exists(folder) ? [.. Directory.GetFiles(folder, "*.trx").SelectMany(file => TestResult.Parse(XDocument.Load(file)))] : [];
}
