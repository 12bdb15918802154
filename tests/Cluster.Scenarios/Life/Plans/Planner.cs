using Cluster.Scenarios.Life.Steps;

namespace Cluster.Scenarios.Life.Plans;

/// <summary>Turns a seed into a plan. It counts usual durations and measures none, so every machine gets the same plan.</summary>
internal static class Planner
{
    /// <summary>The usual durations of the founding with the last checks, and of the checks after a round.</summary>
    private const int FixedSeconds = 40, CheckSeconds = 4;

    /// <summary>Even seeds begin on the last release, and are upgraded in their first half.</summary>
    public static Plan Of(int seed, TimeSpan length)
    {
        var random = new Random(seed);
        var founding = new Founding(
            seed, IsOnLastRelease: seed % 2 == 0, HasRegions: random.Next(2) == 0, LeavesKeys: random.Next(4) == 0,
            HasSmallFiles: seed % 5 == 0);
        var upgrade = founding.IsOnLastRelease ? WithFaults(Draw(StepKinds.Named("upgrade"), random), random) : null;
        List<Round> rounds = [];
        for (double left = length.TotalSeconds - FixedSeconds - (upgrade is null ? 0 : SecondsOf(upgrade)); left > 0;)
        {
            rounds.Add(WithFaults(Draw(random.Next(4) == 0 ? Faults() : Operations(), random), random));
            left -= SecondsOf(rounds[^1]);
        }

        if (upgrade is not null) rounds.Insert(random.Next((rounds.Count / 2) + 1), upgrade);
        return new Plan(founding, [.. rounds]);
    }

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
