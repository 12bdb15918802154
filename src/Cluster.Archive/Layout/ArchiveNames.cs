using System.Globalization;
using Cluster.Storage.Errors;
using Cluster.Storage.Log.Segments;

namespace Cluster.Archive.Layout;

/// <summary>The kind of an object according to its name.</summary>
internal enum ArchiveNameKind
{
    /// <summary>Not an archive object.</summary>
    Unknown,

    /// <summary>A segment, a tail, or a part of a snapshot.</summary>
    Data,

    /// <summary>Describes a segment, a tail or a snapshot.</summary>
    Side,

    Gap,

    Lease,

    /// <summary>The cluster description: shards, hash slots and settings.</summary>
    Info,
}

/// <summary>
/// Lower-case object names below the root <c>{prefix}/{cluster id}/{recovery generation}/</c> (docs/formats/archive.md). Each shard and
/// term has its own folder, so a deposed leader cannot overwrite its successor's objects.
/// </summary>
internal static class ArchiveNames
{
    public const string SideSuffix = ".side";
    public const string GapSuffix = ".gap";
    public const string LeaseSuffix = ".lease";
    public const string InfoSuffix = ".info";
    public const string Lz4Suffix = ".lz4";
    public const string AgeSuffix = ".age";

    private const string SegmentSuffix = ".seg";
    private const string TailSuffix = ".tail";
    private const string SnapshotSuffix = ".snap";

    /// <summary>Ends with a slash.</summary>
    public static string Root(string prefix, Guid cluster, long generation) =>
        Invariant($"{(prefix.Length == 0 ? "" : prefix.TrimEnd('/') + "/")}{cluster:N}/{generation:x16}/");

    public static string Shard(int shard) => shard < 0 ? "shard-meta" : Invariant($"shard-{shard}");

    public static string Segment(int shard, Term term, Lsn first, Lsn last, ArchiveEncoding encoding) =>
        Invariant($"{Shard(shard)}/{term.Value:x16}/{new SegmentName(first, last)}{Suffix(encoding)}");

    public static string Tail(Guid node, long sequence, ArchiveEncoding encoding) =>
        Invariant($"tails/{node:N}/{sequence:x16}{TailSuffix}{Suffix(encoding)}");

    /// <summary>A snapshot's base name. Its side object adds a suffix, and its parts are stored below it.</summary>
    public static string Snapshot(int shard, Lsn last, Guid id) => Invariant($"{Snapshots(shard)}{last.Value:x16}-{id:N}");

    /// <summary>The folder of a shard's snapshots. Ends with a slash.</summary>
    internal static string Snapshots(int shard) => Shard(shard) + "/snapshots/";

    /// <summary>That folder for a part or side object of a snapshot, and null for another name.</summary>
    internal static string? SnapshotsOf(string name) =>
        name.IndexOf("/snapshots/", StringComparison.Ordinal) is >= 0 and var at ? name[..at] + "/snapshots/" : null;

    public static string SnapshotPart(string snapshot, int part, ArchiveEncoding encoding) =>
        Invariant($"{snapshot}/{part:x8}{SnapshotSuffix}{Suffix(encoding)}");

    /// <summary>The name of a content file's side object. All parts of a snapshot share one.</summary>
    public static string SideOf(string content) =>
        (content.Contains("/snapshots/", StringComparison.Ordinal) ? content[..content.LastIndexOf('/')] : content) + SideSuffix;

    public static string Gap(int shard, Lsn first, Lsn last) =>
        Invariant($"{Shard(shard)}/gaps/{first.Value:x16}-{last.Value:x16}{GapSuffix}");

    /// <summary>The name of a segment or gap in that branch. A data folder that was set back repeats terms as well as LSNs.</summary>
    internal static string InBranch(string name, int branch) =>
        branch == 0 ? name : name.Insert(name.IndexOf('/'), Invariant($"/branch-{branch}"));

    /// <summary>The shard in whose folder the name lies; null for other names.</summary>
    internal static int? ShardOf(string name) => name.Split('/')[0] switch
    {
        "shard-meta" => -1,
        var folder => NumberAfter("shard-", folder),
    };

    /// <summary>Of a segment or gap.</summary>
    internal static int BranchOf(string name) => NumberAfter("branch-", name.Split('/').ElementAtOrDefault(1) ?? "") ?? 0;

    public static string Lease(Guid node) => Invariant($"leases/{node:N}{LeaseSuffix}");

    public static string Info(long sequence) => Invariant($"cluster-{sequence:x16}{InfoSuffix}");

    public static ArchiveNameKind KindOf(ReadOnlySpan<char> name)
    {
        if (name.EndsWith(SideSuffix, StringComparison.Ordinal))
            return ArchiveNameKind.Side;
        if (name.EndsWith(GapSuffix, StringComparison.Ordinal))
            return ArchiveNameKind.Gap;
        if (name.EndsWith(LeaseSuffix, StringComparison.Ordinal))
            return ArchiveNameKind.Lease;
        if (name.EndsWith(InfoSuffix, StringComparison.Ordinal))
            return ArchiveNameKind.Info;
        if (name.EndsWith(AgeSuffix, StringComparison.Ordinal))
            name = name[..^AgeSuffix.Length];
        if (name.EndsWith(Lz4Suffix, StringComparison.Ordinal))
            name = name[..^Lz4Suffix.Length];
        return name.EndsWith(SegmentSuffix, StringComparison.Ordinal) || name.EndsWith(TailSuffix, StringComparison.Ordinal)
            || name.EndsWith(SnapshotSuffix, StringComparison.Ordinal)
            ? ArchiveNameKind.Data
            : ArchiveNameKind.Unknown;
    }

    /// <summary>Whether the layout has folders of that name. It is one part of a path.</summary>
    internal static bool IsOwnFolder(string part) => part is "tails" or "leases" or "snapshots" or "gaps"
        || part.StartsWith("shard-", StringComparison.Ordinal) || part.StartsWith("branch-", StringComparison.Ordinal)
        || (part.Length >= 16 && part.All(static letter => letter == '-' || char.IsAsciiHexDigitLower(letter)));

    private static int? NumberAfter(string prefix, string folder) => folder.StartsWith(prefix, StringComparison.Ordinal)
        && int.TryParse(folder.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string Suffix(ArchiveEncoding encoding) =>
        (encoding.HasFlag(ArchiveEncoding.Lz4) ? Lz4Suffix : "") + (encoding.HasFlag(ArchiveEncoding.Age) ? AgeSuffix : "");

    private static string Invariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
