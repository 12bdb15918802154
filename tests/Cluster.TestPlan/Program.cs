using System.Text.RegularExpressions;

namespace Cluster.TestPlan;

/// <summary>The scripts in .ci call it in the repository's folder.</summary>
internal static class Program
{
    private const string DurationsFile = ".ci/durations";

    private static readonly RunFolder Run = new("artifacts/test-results");

    private static int Main(string[] arguments)
    {
        try
        {
            return arguments switch
            {
                ["budget"] => ShowBudget(),
                ["turn", var number] when int.TryParse(number, out int turn) && turn >= 0 => PlanTurn(turn),
                ["all"] => Plan(Tests().Where(test => test.IsBeyondReadme)),
                ["matching", var pattern] => Plan(Tests().Where(test => Regex.IsMatch(test.FullName, pattern, RegexOptions.IgnoreCase))),
                ["unrecorded"] => PlanUnrecorded(),
                ["report"] => Report(),
                ["record"] => Record(),
                _ => throw new PlanException("usage: budget | turn NUMBER | all | matching PATTERN | unrecorded | report | record"),
            };
        }
        catch (PlanException fault)
        {
            Console.Error.WriteLine(fault.Message);
            return 1;
        }
    }

    private static List<TestMethod> Tests() => TestCatalog.Read(".");

    private static Durations Recorded() => Durations.Parse(File.ReadAllText(DurationsFile));

    private static Budget ReadBudget()
    {
        var core = File.ReadLines(".ci/core").Select(line => line.Split('#')[0].Trim()).Where(name => name != "");
        return new(Tests(), [.. core], Recorded());
    }

    private static int ShowBudget()
    {
        var budget = ReadBudget();
        foreach (var (number, turn) in budget.Turns.Index())
        {
            string tools = string.Join(' ', turn.SelectMany(test => test.Needs).Distinct());
            Console.WriteLine($"turn {number,2}: {budget.CostOf(turn),3:F0} s, {turn.Count,3} tests from {turn[0].Class}  {tools}");
        }

        Check(budget);
        return 0;
    }

    private static int PlanTurn(int number)
    {
        var budget = ReadBudget();
        Check(budget);
        int place = number % budget.Turns.Count;
        var turn = budget.Turns[place];
        Console.WriteLine($"Turn {place} of 0 to {budget.Turns.Count - 1} is recorded at {budget.CostOf(turn):F0} s.");
        return Plan(budget.Core.Concat(turn));
    }

    private static void Check(Budget budget)
    {
        Console.WriteLine($"The fixed part is recorded at {budget.FixedCost:F0} s of {Budget.FixedSeconds} s.");
        string[] violations = [.. budget.Violations().Select(violation => $"Over budget: {violation}")];
        if (violations.Length > 0) throw new PlanException(string.Join('\n', violations));
    }

    private static int PlanUnrecorded()
    {
        var recorded = Recorded();
        return Plan(Tests().Where(test => test.IsBeyondReadme && recorded.Of(test.Class, test.Method) is null));
    }

    /// <summary>Leaves out the tests whose outside data is missing. .ci/outside-data names them, and stops CI.</summary>
    private static int Plan(IEnumerable<TestMethod> selected)
    {
        string data = Environment.GetEnvironmentVariable("CLUSTER_TEST_DATA") ?? "";
        var tests = selected.Where(test => test.Data.All(set => Directory.Exists(Path.Combine(data, set)))).ToList();
        if (tests.Count == 0) throw new PlanException("no test is selected");
        Run.WritePlan(ReadBudget().BatchesOf(tests));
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

    private static int Record()
    {
        File.WriteAllText(DurationsFile, Recorder.Merge(Recorded(), Tests(), Run.Results, Run.Times).ToString());
        return ShowBudget();
    }
}
