namespace Cluster.TestPlan;

/// <summary>The counts of a run. A test that passed in the first tier and ran again with full loops counts once.</summary>
internal sealed class Summary
{
    public Summary(IEnumerable<string> planned, IReadOnlyList<TestResult> firstTier, IReadOnlyList<TestResult> batches)
    {
        var ran = batches.Select(result => result.FullName).ToHashSet();
        var results = firstTier.Where(result => result.Outcome != "Passed" || !ran.Contains(result.FullName)).Concat(batches).ToList();
        Passed = results.Count(result => result.Outcome == "Passed");
        Skipped = results.Count(result => result.Outcome == "NotExecuted");
        Failed = results.Count - Passed - Skipped;
        Missing = [.. planned.Except(ran)];
    }

    public int Passed { get; }

    public int Failed { get; }

    public int Skipped { get; }

    /// <summary>Planned tests without a result, as after a crash of their process.</summary>
    public IReadOnlyList<string> Missing { get; }

    public bool IsGreen => Passed > 0 && Failed + Skipped + Missing.Count == 0;

    public override string ToString() => $"{Passed} passed, {Failed + Missing.Count} failed, {Skipped} skipped";
}
