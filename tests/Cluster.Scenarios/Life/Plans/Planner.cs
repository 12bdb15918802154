using Cluster.Scenarios.Life.Steps;

namespace Cluster.Scenarios.Life.Plans;

/// <summary>Turns a seed into a plan. It counts usual durations and measures none, so every machine gets the same plan.</summary>
internal static class Planner
{
    /// <summary>The usual durations of the founding with the last checks, and of the checks after a round.</summary>
    private const int FixedSeconds = 40, CheckSeconds = 4;

    /// <summary>
    /// Even seeds begin on the last release, and every other one of them goes back to it once. Every other odd seed founds from files.
    /// </summary>
    public static Plan Of(int seed, TimeSpan length)
    {
        var random = new Random(seed);
        bool isFromFiles = seed % 4 == 3;
        var founding = new Founding(
            seed, IsOnLastRelease: seed % 2 == 0, isFromFiles, HasRegions: random.Next(2) == 0,
            LeavesKeys: random.Next(4) == 0 && !isFromFiles, HasSmallFiles: seed % 5 == 0, HasLease: seed % 3 == 0);
        string[] upgradeSteps = (seed % 4) switch
        {
            0 => ["upgrade", "go-back", "upgrade", "raise"],
            2 => ["upgrade", "raise"],
            _ => [],
        };
        Round[] upgrade = [.. upgradeSteps.Select(name => WithFaults(Step.Parse(name), random))];
        List<Round> rounds = [];
        for (double left = length.TotalSeconds - FixedSeconds - upgrade.Sum(SecondsOf); left > 0 || rounds is [];)
        {
            rounds.Add(WithFaults(Draw(random.Next(4) == 0 ? Faults() : Operations(), random), random));
            left -= SecondsOf(rounds[^1]);
        }

        // The last third of the other rounds comes after the raise.
        int[] places = [.. upgrade.Select(_ => random.Next((2 * rounds.Count / 3) + 1)).Order()];
        foreach (var (inserted, round) in upgrade.Index()) rounds.Insert(places[inserted] + inserted, round);
        return new Plan(founding, [.. rounds]);
    }

    public static TimeSpan UsualDurationOf(Plan plan) => TimeSpan.FromSeconds(FixedSeconds + plan.Rounds.Sum(SecondsOf));

    private static IEnumerable<StepKind> Operations() => StepKinds.All.Where(kind => !kind.IsFault);

    private static IEnumerable<StepKind> Faults() => StepKinds.All.Where(kind => kind.IsFault);

    private static Round WithFaults(Step first, Random random)
    {
        List<Step> steps = [first];
        int wanted = first.Kind.IsAlone ? 1 : random.GetItems<int>(first.Kind.IsFault ? [1, 1, 2] : [1, 1, 2, 2, 2, 3], 1)[0];
        while (steps.Count < wanted)
        {
            var fitting = Faults().Where(kind => !kind.IsAlone && (kind.Uses is null || steps.All(step => step.Kind.Uses != kind.Uses)));
            steps.Add(Draw(fitting, random));
        }

        return new Round([.. steps]);
    }

    private static Step Draw(IEnumerable<StepKind> kinds, Random random)
    {
        StepKind[] lots = [.. kinds.SelectMany(kind => Enumerable.Repeat(kind, kind.Weight))];
        return Draw(lots[random.Next(lots.Length)], random);
    }

    private static Step Draw(StepKind kind, Random random) =>
        Step.Parse(string.Join(' ', kind.Choices.Select(choices => choices[random.Next(choices.Length)]).Prepend(kind.Name)));

    private static double SecondsOf(Round round) => round.Steps.Max(step => step.Kind.Seconds + step.Hold.TotalSeconds) + CheckSeconds;
}
