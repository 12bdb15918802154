namespace Cluster.TestPlan;

/// <summary>A fact, or a theory with all its rows.</summary>
/// <param name="Class">With its namespace.</param>
internal sealed record TestMethod(string Project, string Class, string Method)
{
    public string FullName => $"{Class}.{Method}";

    public int Tier { get; init; } = 1;

    /// <summary>The tools of .ci/tools that its traits name, sorted.</summary>
    public IReadOnlyList<string> Needs { get; init; } = [];

    /// <summary>The test sets of other projects that it reads.</summary>
    public IReadOnlyList<string> Data { get; init; } = [];

    /// <summary>Its class has random loops, of which the README's command runs only a sample.</summary>
    public bool HasLoops { get; init; }

    public bool IsBeyondReadme => Tier > 1 || HasLoops;
}
