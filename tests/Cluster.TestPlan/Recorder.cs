namespace Cluster.TestPlan;

/// <summary>Takes the durations of a run into the recorded ones.</summary>
internal static class Recorder
{
    /// <summary>Tests that no longer exist are dropped. One that did not run, or failed, keeps its duration.</summary>
    public static Durations Merge(Durations recorded, IReadOnlyList<TestMethod> tests, IEnumerable<TestResult> results, Durations times)
    {
        var merged = new Durations();
        foreach (string section in (string[])[Durations.Steps, Durations.Tools, Durations.Counts])
            foreach (var (name, seconds) in recorded.In(section).Concat(times.In(section))) merged.Set(section, name, seconds);
        if (times.Of(Durations.Steps, Budget.FirstTier) is not null)
            merged.Set(Durations.Counts, Budget.FirstTier, tests.Count(test => test.Tier == 1));

        var rows = results.ToLookup(result => result.FullName);
        foreach (var test in tests.Where(test => test.IsBeyondReadme))
        {
            if ((SecondsOf([.. rows[test.FullName]]) ?? recorded.Of(test.Class, test.Method)) is { } seconds)
                merged.Set(test.Class, test.Method, seconds);
        }

        return merged;
    }

    private static double? SecondsOf(TestResult[] rows) =>
        rows.Length == 0 || rows.Any(row => row.Outcome != "Passed") ? null : rows.Sum(row => row.Seconds);
}
