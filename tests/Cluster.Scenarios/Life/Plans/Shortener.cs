namespace Cluster.Scenarios.Life.Plans;

/// <summary>Leaves out the steps that a failure does not need. An attempt takes minutes, so the largest cuts come first.</summary>
internal static class Shortener
{
    /// <param name="plan">It fails in its last round.</param>
    /// <param name="runs">The most attempts.</param>
    /// <returns>The shortest plan that was seen to fail.</returns>
    public static async Task<Plan> ShortenAsync(Plan plan, int runs, Func<Plan, Task<bool>> failsAsync)
    {
        HashSet<string> tried = [plan.ToString()];
        for (int run = 0; run < runs && ShorterThan(plan).FirstOrDefault(other => tried.Add(other.ToString())) is { } shorter; run++)
            if (await failsAsync(shorter)) plan = shorter;
        return plan;
    }

    private static IEnumerable<Plan> ShorterThan(Plan plan)
    {
        var rounds = plan.Rounds;
        for (int count = rounds.Length - 1; count > 0; count /= 2)
            for (int from = 0; from + count < rounds.Length; from += count)
                yield return plan with { Rounds = [.. rounds[..from], .. rounds[(from + count)..]] };
        foreach (var (at, round) in rounds.Index())
        {
            for (int dropped = 0; dropped < round.Steps.Length; dropped++)
            {
                Round[] rest = round.Steps.Length == 1 ? [] : [new Round([.. round.Steps[..dropped], .. round.Steps[(dropped + 1)..]])];
                yield return plan with { Rounds = [.. rounds[..at], .. rest, .. rounds[(at + 1)..]] };
            }
        }
    }
}
