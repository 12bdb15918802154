using Cluster.Scenarios.Life.Steps;

namespace Cluster.Scenarios.Life.Careless;

/// <summary>A chore with one mistake. A plan has it as <c>slip CHORE MISTAKE LINE [hasty]</c>, and counts the lines from 1.</summary>
/// <param name="Mistake">One of the constants, or a wrong value of an input.</param>
/// <param name="At">The index of the line that has the mistake.</param>
/// <param name="IsHasty">The operator overlooks it if that line fails, and types the next one.</param>
internal sealed record Slip(Chore Chore, string Mistake, int At, bool IsHasty = false)
{
    public const string Typo = "typo", TooEarly = "too-early", Twice = "twice", OtherAddress = "other-address", FewRights = "few-rights";
    public const string MachineOff = "machine-off", CtrlC = "ctrl-c";

    public const string StepName = "slip";

    private const string Hasty = "hasty";

    public bool IsOfInput => Inputs.MistakesIn(Chore.Lines[At]).Contains(Mistake);

    public static IEnumerable<Slip> AllOf(Chore chore) =>
        from at in Enumerable.Range(0, chore.Lines.Length)
        from mistake in MistakesOf(chore, at)
        from isHasty in (bool[])[false, true]
        let hasNext = at < chore.Lines.Length - 1 && !chore.IsOnSpare
        where !isHasty || (hasNext && IsCommand(chore.Lines[at]) && mistake is not (Twice or TooEarly))
        select new Slip(chore, mistake, at, isHasty);

    public static Slip Of(Step step)
    {
        Slip[] possible = [.. AllOf(Chore.Of(step.Arguments.FirstOrDefault("")))];
        return Array.Find(possible, slip => slip.ToString() == step.ToString())
            ?? throw new FormatException($"there is no '{step}', only: {string.Join(", ", possible.AsEnumerable())}");
    }

    public override string ToString() => $"{StepName} {Chore.Name} {Mistake} {At + 1}{(IsHasty ? $" {Hasty}" : "")}";

    private static bool IsCommand(string line) => line[0] is not ('(' or '{');

    private static IEnumerable<string> MistakesOf(Chore chore, int at)
    {
        if (chore.IsTooEarly) return [TooEarly];
        string line = chore.Lines[at];
        var ofInputs = Inputs.MistakesIn(line);
        if (!IsCommand(line)) return ofInputs;
        string[] general = line switch
        {
            _ when line.StartsWith("start ", StringComparison.Ordinal) => [Typo],
            _ when chore.IsOnSpare => [Typo, Twice, CtrlC],
            _ when char.IsUpper(line[0]) => [Typo, Twice, FewRights, MachineOff],
            _ => [Typo, Twice, FewRights, MachineOff, OtherAddress, CtrlC],
        };
        return at > 0 && !chore.IsOnSpare && general.Length > 1 ? [.. ofInputs, .. general, TooEarly] : [.. ofInputs, .. general];
    }
}
