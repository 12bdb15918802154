namespace Cluster.Twins;

/// <summary>One call of a program, with its result on the reference and on the product.</summary>
/// <param name="Text">The call and its circumstances. It is the same for every build.</param>
/// <param name="Expected">Null if the reference allows several results. It is the same for every build too.</param>
internal sealed record Step(Round Round, string Text, string? Expected, string Actual)
{
    /// <summary>The result of a call that the product may decline, and has declined.</summary>
    public const string Refused = "refused";

    /// <summary>More about a difference or a refusal. It is not compared.</summary>
    public string? Detail { get; init; }

    /// <summary>The group in which the step counts for the share of refusals.</summary>
    public string? Tally { get; init; }

    /// <summary>A rule allows this result beside the reference's. It must still be that of the last release.</summary>
    public bool IsExcused { get; init; }

    /// <summary>The call may meet stored values that the last release misread. A refusal is then no step back from that release.</summary>
    public bool MeetsMisreadValues { get; init; }

    public bool IsWrong => Expected is not null && Actual != Expected && Actual != Refused && !IsExcused;
}
