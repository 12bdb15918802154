using System.Text.RegularExpressions;
using Cluster.Twins.Sql;
using Xunit.Abstractions;

[assembly: CollectionBehavior(DisableTestParallelization = true)]

namespace Cluster.Twins.Tests;

/// <summary>Seeded programs beside their references and beside the last release: docs/twins.md.</summary>
[Trait("Needs", "cultures postgresql redis redis-releases releases valkey")]
public class TwinTests(ITestOutputHelper output)
{
    /// <summary>So many random calls must include a query of the replica file.</summary>
    private const int CallsWithLocalReads = 2000;

    [Fact, Trait("Tier", "2")]
    public Task Fixed_seeds_agree_with_their_twins() => RunAsync(Plan.Of([1], nodes: 1));

    [Fact, Trait("Tier", "3")]
    public Task Further_seeds_on_three_nodes_agree_with_their_twins() => RunAsync(Plan.Of(FurtherSeeds(), nodes: 3));

    [Fact, Trait("Tier", "2")]
    public Task Redis_keys_on_several_shards_agree_with_their_twins() =>
        RunAsync(Plan.Of([1], nodes: 3, "redis.keys", scale: 6) with { Settings = ["cluster.shards=4"] });

    /// <summary>Each is in another time zone. They are fresh only where a script asks for that, so that other runs repeat.</summary>
    private static int[] FurtherSeeds()
    {
        int count = Environment.GetEnvironmentVariable("CLUSTER_SCENARIOS") == "long" ? 3 : 1;
        int first = Environment.GetEnvironmentVariable("CLUSTER_FRESH_SEEDS") == "yes" ? Random.Shared.Next(1, 1_000_000) : 1;
        return [.. Enumerable.Range(first, count).Select(block => block * Plan.SeedsPerZone)];
    }

    private static async Task<List<Step>> StepsOfAsync(Build build, Plan plan)
    {
        if (plan.Rounds is []) return [];
        using var deployment = new Deployment(build);
        return await deployment.RunAsync(plan);
    }

    private async Task RunAsync(Plan plan)
    {
        output.WriteLine($"{plan.Subject.Name} beside {plan.Release.Name}, with {plan.Nodes} nodes each");
        foreach (var rounds in plan.Rounds.GroupBy(round => (round.Program, round.Seed / Plan.SeedsPerZone)))
            output.WriteLine($"{rounds.First()} to {rounds.Last().Seed}");
        var compared = plan with { Rounds = [.. plan.Rounds.Where(round => round.HasRelease && plan.Release != plan.Subject)] };
        var sides = await Task.WhenAll(StepsOfAsync(plan.Subject, plan), StepsOfAsync(plan.Release, compared));
        var (steps, released) = (sides[0], sides[1]);
        if (plan.Rounds is [_]) steps.ForEach(step => output.WriteLine($"{step.Text}: {step.Actual}"));
        PrintCounts(plan.Subject, steps);
        PrintCounts(plan.Release, released);
        PrintRefusals(steps, released);
        output.WriteLine($"{Judge.Pairs(steps, released).Count()} of {steps.Count} steps were compared with the release");
        Assert.Empty(plan.Rounds.Except(steps.Select(step => step.Round)));
        if (steps.Count(step => step.Round.Program == "sql.calls") >= CallsWithLocalReads)
            Assert.Contains(steps, step => step.Tally == RandomCalls.LocalQueries);

        Finding[] findings = [.. Judge.WithReference(steps), .. Judge.Uncompared(steps, released), .. Judge.WithRelease(steps, released)];
        foreach (var finding in findings)
            output.WriteLine(ExpectedFailures.FaultOf(finding) is { } fault ? $"known fault {fault}: {finding}" : $"NEW: {finding}");
        Finding[] fresh = [.. findings.Where(finding => ExpectedFailures.FaultOf(finding) is null)];
        Assert.True(
            fresh.Length == 0, $"{fresh.Length} findings, which docs/twins.md helps to replay:\n{string.Join('\n', fresh.Take(10))}");
    }

    /// <summary>Each kind of refusal, by the end of its message, with what the release gives for the same step.</summary>
    private void PrintRefusals(List<Step> steps, List<Step> released)
    {
        var partners = Judge.Pairs(steps, released).ToLookup(pair => pair.Now, pair => pair.Then);
        var kinds = steps.Where(step => step.Actual == Step.Refused).GroupBy(
            step => Regex.Replace(step.Detail?.Split(": ")[^1] ?? "", @"\d+", "N"),
            step => partners[step].FirstOrDefault() switch
            {
                null => "not reached",
                { Actual: Step.Refused } => "refused",
                var then => then.IsWrong ? "wrong" : "right",
            });
        foreach (var kind in kinds)
        {
            var counts = kind.CountBy(verdict => verdict).Select(count => $"{count.Value} {count.Key}");
            output.WriteLine($"refused with '{kind.Key}'; in the release: {string.Join(", ", counts)}");
        }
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
