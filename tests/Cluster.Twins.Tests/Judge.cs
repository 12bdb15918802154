namespace Cluster.Twins.Tests;

/// <summary>The comparisons. They know no kind of program.</summary>
internal static class Judge
{
    public static IEnumerable<Finding> WithReference(IEnumerable<Step> steps) =>
        from step in steps
        where step.IsWrong
        select new Finding(
            step.Round.MeasuresCosts ? "twins.costs" : "twins.reference",
            $"{step.Round}: {step.Text}: expected <{step.Expected}>, found <{step.Actual}>{DetailOf(step)}");

    /// <summary>
    /// A step must give the release's result, unless the reference shows that result to be wrong. What the release refused may now give
    /// the reference's result.
    /// </summary>
    public static IEnumerable<Finding> WithRelease(IEnumerable<Step> steps, IEnumerable<Step> released) =>
        from pair in Pairs(steps, released)
        let step = pair.Now
        where step.Actual != pair.Then.Actual && !pair.Then.IsWrong
        where pair.Then.Actual != Step.Refused || step.IsWrong
        where step.Actual != Step.Refused || !step.MeetsMisreadValues
        select new Finding(
            "twins.release", $"{step.Round}: {step.Text}: the release gives <{pair.Then.Actual}>, found <{step.Actual}>{DetailOf(step)}");

    /// <summary>A round that the release could not begin would otherwise pass without a comparison.</summary>
    public static IEnumerable<Finding> Uncompared(IEnumerable<Step> steps, IReadOnlyCollection<Step> released) =>
        from first in released.DistinctBy(step => step.Round).ExceptBy(Pairs(steps, released).Select(pair => pair.Then.Round), RoundOf)
        select new Finding("twins.release", $"{first.Round}: no step was compared; the release began with {first.Text}: <{first.Actual}>");

    /// <summary>The same call in the same state of the reference. After a write that only one build took, some have no partner.</summary>
    public static IEnumerable<(Step Now, Step Then)> Pairs(IEnumerable<Step> steps, IEnumerable<Step> released)
    {
        var partners = released.ToLookup(KeyOf);
        return steps.GroupBy(KeyOf).SelectMany(same => same.Zip(partners[same.Key]));

        static (Round, string, string?) KeyOf(Step step) => (step.Round, step.Text, step.Expected);
    }

    private static Round RoundOf(Step step) => step.Round;

    private static string DetailOf(Step step) => step.Detail is null ? "" : $" ({step.Detail})";
}
