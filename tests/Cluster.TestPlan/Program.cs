using System.Text.RegularExpressions;

namespace Cluster.TestPlan;

/// <summary>The scripts in .ci call it in the repository's folder.</summary>
internal static class Program
{
    private static readonly RunFolder Run = new("artifacts/test-results");

    private static int Main(string[] arguments)
    {
        try
        {
            return arguments switch
            {
                ["core"] => Plan(CoreTests.Select(Tests(), File.ReadLines(".ci/core"))),
                ["all"] => Plan(Tests().Where(test => test.IsBeyondReadme)),
                ["matching", var pattern] => Plan(Tests().Where(test => Regex.IsMatch(test.FullName, pattern, RegexOptions.IgnoreCase))),
                ["report"] => Report(),
                _ => throw new PlanException("usage: core | all | matching PATTERN | report"),
            };
        }
        catch (PlanException fault)
        {
            Console.Error.WriteLine(fault.Message);
            return 1;
        }
    }

    /// <summary>Only .ci/long runs the fourth tier.</summary>
    private static List<TestMethod> Tests() => TestCatalog.Read(".").FindAll(test => test.Tier < 4);

    /// <summary>Leaves out the tests whose outside data is missing. .ci/outside-data names them, and stops CI.</summary>
    private static int Plan(IEnumerable<TestMethod> selected)
    {
        string data = Environment.GetEnvironmentVariable("CLUSTER_TEST_DATA") ?? "";
        var tests = selected.Where(test => test.Data.All(set => Directory.Exists(Path.Combine(data, set)))).ToList();
        if (tests.Count == 0) throw new PlanException("no test is selected");
        Run.WritePlan(Batch.Of(tests));
        Console.WriteLine($"{tests.Count} facts and theories will run with full loops.");
        return 0;
    }

    private static int Report()
    {
        var results = Run.Results;
        var classes = results.GroupBy(result => result.Class, (name, rows) => (Name: name, Seconds: rows.Sum(row => row.Seconds)));
        Console.WriteLine("== The slowest classes, in seconds");
        foreach (var (name, seconds) in classes.OrderByDescending(one => one.Seconds).Take(20))
            Console.WriteLine($"{seconds,6:F0}  {name}");

        var summary = new Summary(Run.Planned, Run.FirstTierResults, results);
        foreach (string name in summary.Missing) Console.WriteLine($"This test has no result: {name}");
        Console.WriteLine(summary);
        return summary.IsGreen ? 0 : 1;
    }
}
