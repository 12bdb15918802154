namespace Cluster.Archive.Restore;

/// <param name="TrustsStamps">The restore must also be told to use the timestamps as recorded.</param>
/// <param name="Effect">Continues a sentence whose subject is the choice.</param>
internal sealed record GenerationChoice(long Generation, bool TrustsStamps, string Effect);

/// <summary>A wrong clock leaves open which generation has the requested time. The message has the command line's options.</summary>
internal sealed class UncertainGenerationException(string cause, params GenerationChoice[] choices)
    : RestoreFolderException(Describe(cause, choices, AsOptions))
{
    private readonly string _cause = cause;
    private readonly GenerationChoice[] _choices = choices;

    /// <param name="spell">Says how the caller makes a choice.</param>
    public string Describe(Func<GenerationChoice, string> spell) => Describe(_cause, _choices, spell);

    private static string Describe(string cause, GenerationChoice[] choices, Func<GenerationChoice, string> spell) =>
        string.Join(". ", choices.Select(choice => $"{spell(choice)} {choice.Effect}").Prepend(cause));

    private static string AsOptions(GenerationChoice choice) =>
        $"--generation {choice.Generation}{(choice.TrustsStamps ? " --if-uncertain stamped" : "")}";
}
