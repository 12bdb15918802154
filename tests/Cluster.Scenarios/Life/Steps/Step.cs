using System.Globalization;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>Something that an operator does, or a fault. It copes with any state of the cluster, and a fault ends by itself.</summary>
internal sealed record StepKind(string Name, Func<World, Step, Task> RunAsync)
{
    /// <summary>For each argument, what a seed chooses from.</summary>
    public string[][] Choices { get; init; } = [];

    /// <summary>The usual duration, without the time for which a fault is held.</summary>
    public int Seconds { get; init; } = 3;

    /// <summary>How often a seed chooses it, relative to the others.</summary>
    public int Weight { get; init; } = 1;

    /// <summary>The verbs that it runs to change the cluster or its archive.</summary>
    public string[] Verbs { get; init; } = [];

    /// <summary>A round has at most one step that is no fault.</summary>
    public bool IsFault { get; init; }

    /// <summary>No command may get <c>-UNKNOWN</c> because of it (G26, G27).</summary>
    public bool IsPlanned { get; init; }

    public bool IsAlone { get; init; }

    /// <summary>A circumstance that is there before the round's other steps begin.</summary>
    public bool ComesFirst { get; init; }

    /// <summary>Two steps that use the same thing would undo each other, so no round has both.</summary>
    public string? Uses { get; init; }
}

/// <summary>Such as <c>kill leader 5s</c>. The last argument of a fault says for how long it is held.</summary>
internal sealed record Step(StepKind Kind, string[] Arguments)
{
    public TimeSpan Hold =>
        Kind.IsFault ? TimeSpan.FromSeconds(double.Parse(Arguments[^1].TrimEnd('s'), CultureInfo.InvariantCulture)) : TimeSpan.Zero;

    public static Step Parse(string text)
    {
        string[] words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var step = new Step(StepKinds.Named(words.FirstOrDefault("")), words[1..]);
        if (step.Arguments.Length < step.Kind.Choices.Length)
            throw new FormatException($"'{text}' needs arguments such as: {string.Join(' ', step.Kind.Choices.Select(some => some[0]))}");
        return step;
    }

    public override string ToString() => string.Join(' ', Arguments.Prepend(Kind.Name));
}
