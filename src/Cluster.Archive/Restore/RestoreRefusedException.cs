namespace Cluster.Archive.Restore;

/// <summary>The archive cannot restore the requested target. The message says why, and what is possible.</summary>
/// <param name="damage">Missing or damaged objects, and the records lost with them.</param>
/// <param name="advice">What to do, if the problems do not say it.</param>
internal sealed class RestoreRefusedException(IReadOnlyList<RestoreProblem> problems, IReadOnlyList<ArchiveFinding> damage,
    string? advice = null) : StorageException(Describe(problems, damage, advice))
{
    public IReadOnlyList<RestoreProblem> Problems { get; } = problems;

    /// <summary>Objects found to be missing or damaged.</summary>
    public IReadOnlyList<ArchiveFinding> Damage { get; } = damage;

    private static string Describe(IReadOnlyList<RestoreProblem> problems, IReadOnlyList<ArchiveFinding> damage, string? advice) =>
        string.Join(" ", [.. problems.DistinctBy(Subject).Select(static problem => problem.Text),
            .. damage.Select(static finding => $"{finding.Name}: {finding.Text}."), .. advice is null ? (string[])[] : [advice]]);

    /// <summary>A time that is too late gets the same advice for every shard.</summary>
    private static string Subject(RestoreProblem problem) => problem.Kind == RestoreObstacle.TooLate ? "" : problem.Text;
}
