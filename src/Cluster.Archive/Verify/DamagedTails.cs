namespace Cluster.Archive.Verify;

/// <summary>
/// Finds the damaged tails whose records the archive has again. An unreadable side object does not say which records those were. But its
/// name says when it was uploaded, and it had only records that were committed by then. So it is superseded if intact objects restore a
/// later moment, and no records before that are missing. Pure.
/// </summary>
internal static class DamagedTails
{
    /// <summary>The clocks of the uploader and of another shard's leader may differ.</summary>
    private const long MarginMicros = 5_000_000;

    /// <summary>The damaged side objects and contents of tails. One of a later format is not damaged.</summary>
    public static List<string> In(ArchiveCatalog catalog) =>
    [
        .. catalog.Findings.Where(static finding => finding.Kind is ArchiveFindingKind.Changed or ArchiveFindingKind.Unreadable)
            .Where(static finding => IsTail(finding.Name) && !finding.IsOfOtherVersion)
            .Select(static finding => finding.Name).Distinct(),
    ];

    public static bool IsTail(string name) => name.StartsWith("tails/", StringComparison.Ordinal);

    /// <summary>Whether all records of a tail were written before that moment, µs since 1970.</summary>
    public static bool Precedes(string name, long? moment) => TailSkip.Of(name)?.Last + MarginMicros < moment;

    /// <summary>The objects to delete, each side object before its content.</summary>
    /// <param name="through">The latest moment to which all shards can be restored, µs since 1970.</param>
    public static List<string> Superseded(ArchiveCatalog catalog, long? through)
    {
        var passed = In(catalog).FindAll(name => Precedes(name, through));
        if (passed.Count == 0 || catalog.IsNewestOnly || catalog.ChainFindings().Exists(IsLoss))
            return [];
        return
        [
            .. passed.Select(TailOf).SelectMany(static tail => (string[])[ArchiveNames.SideOf(tail), tail]).Distinct()
                .Where(catalog.Listed.ContainsKey),
        ];
    }

    private static string TailOf(string name) =>
        ArchiveNames.KindOf(name) == ArchiveNameKind.Side ? name[..^ArchiveNames.SideSuffix.Length] : name;

    private static bool IsLoss(ArchiveFinding finding) => finding.Kind is ArchiveFindingKind.Hole or ArchiveFindingKind.NoStart;
}
