using Xunit.Abstractions;

[assembly: CollectionBehavior(DisableTestParallelization = true)]

namespace Cluster.Twins.Tests;

/// <summary>Seeded programs beside their references and beside the last release: docs/twins.md.</summary>
[Trait("Needs", "cultures releases")]
public class TwinTests(ITestOutputHelper output)
{
    [Fact, Trait("Tier", "2")]
    public Task Fixed_seeds_agree_with_their_twins() => RunAsync(Plan.Of(1));

    [Fact, Trait("Tier", "3")]
    public Task Fresh_seeds_agree_with_their_twins() => RunAsync(Plan.Of(FreshSeeds(3)));

    /// <summary>Each is in another time zone.</summary>
    private static int[] FreshSeeds(int count) =>
        [.. Enumerable.Range(Random.Shared.Next(1, 1_000_000), count).Select(block => block * Plan.SeedsPerZone)];

    private static async Task<List<Step>> StepsOfAsync(Build build, Plan plan)
    {
        using var deployment = new Deployment(build);
        return await deployment.RunAsync(plan);
    }

    private async Task RunAsync(Plan plan)
    {
        output.WriteLine($"{plan.Subject.Name} beside {plan.Release.Name}");
        foreach (var rounds in plan.Rounds.GroupBy(round => (round.Program, round.Seed / Plan.SeedsPerZone)))
            output.WriteLine($"{rounds.First()} to {rounds.Last().Seed}");
        var sides = await Task.WhenAll(StepsOfAsync(plan.Subject, plan), StepsOfAsync(plan.Release, plan));
        var (steps, released) = (sides[0], sides[1]);
        PrintCounts(plan.Subject, steps);
        PrintCounts(plan.Release, released);
        output.WriteLine($"{Judge.Pairs(steps, released).Count()} of {steps.Count} steps were compared with the release");
        Assert.Empty(plan.Rounds.Except(steps.Select(step => step.Round)));

        Finding[] findings = [.. Judge.WithReference(steps), .. Judge.WithRelease(steps, released, _ => false)];
        foreach (var finding in findings)
            output.WriteLine(ExpectedFailures.FaultOf(finding) is { } fault ? $"known fault {fault}: {finding}" : $"NEW: {finding}");
        Finding[] fresh = [.. findings.Where(finding => ExpectedFailures.FaultOf(finding) is null)];
        Assert.True(
            fresh.Length == 0, $"{fresh.Length} findings, which docs/twins.md helps to replay:\n{string.Join('\n', fresh.Take(10))}");
    }

    private void PrintCounts(Build build, List<Step> steps)
    {
        foreach (var group in steps.GroupBy(step => $"{step.Round.Program} {step.Tally ?? "steps"}").OrderBy(group => group.Key))
        {
            int wrong = group.Count(step => step.IsWrong), refused = group.Count(step => step.Actual == Step.Refused);
            string share = $"{100.0 * refused / group.Count():F1} %";
            output.WriteLine($"{build.Name}, {group.Key}: {group.Count()}, of which {wrong} differ and {refused} are refused ({share})");
        }
    }
}
