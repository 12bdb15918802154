using Cluster.Scenarios.Life.Careless;
using Cluster.Scenarios.Life.Steps;

namespace Cluster.Scenarios.Life.Plans;

/// <summary>Turns a seed into the plan of a careless operator. A longer plan begins with the shorter one.</summary>
internal static class CarelessPlanner
{
    private const int SlipsPerMinute = 6;

    public static Plan Of(int seed, TimeSpan length)
    {
        var random = new Random(seed);
        Chore[] lots = [.. Chore.All.SelectMany(chore => Enumerable.Repeat(chore, chore.Weight))];
        int count = Math.Min((int)(length.TotalMinutes * SlipsPerMinute), Chore.All.SelectMany(Slip.AllOf).Count());
        List<Slip> slips = [];
        while (slips.Count < count)
        {
            Slip[] possible = [.. Slip.AllOf(lots[random.Next(lots.Length)]).Except(slips)];

            // A chore has few wrong inputs beside its many other mistakes, but they are the ones that a verb most easily takes for right.
            Slip[] ofInputs = Array.FindAll(possible, slip => slip.IsOfInput);
            Slip[] choices = random.Next(2) == 0 && ofInputs is not [] ? ofInputs : possible;
            if (choices is not []) slips.Add(choices[random.Next(choices.Length)]);
        }

        return new Plan(Founding.Parse($"found {seed} careless"), [.. slips.Select(slip => new Round([Step.Parse(slip.ToString())]))]);
    }
}
