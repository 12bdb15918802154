using System.Collections.Immutable;

namespace Cluster.Shards.PageLogs;

/// <summary>The entries of one level have the indexes from <paramref name="Start"/> up to, but without, <paramref name="End"/>.</summary>
/// <param name="Last">The last transaction of the newest entry, trimmed or not.</param>
/// <param name="StagedLast">The last transaction of the unfinished entry that owns <paramref name="StagedParts"/>.</param>
internal readonly record struct PageLogLevel(long Start, long End, long Last, long Bytes, long StagedLast, long StagedParts);

/// <summary>The root of a page log. Every change of the log replaces it in the same record.</summary>
internal sealed record PageLogHead
{
    public const int LevelCount = 10;

    private static readonly ImmutableArray<PageLogLevel> NoLevels = [.. new PageLogLevel[LevelCount]];

    public static readonly PageLogHead Empty = new();

    /// <summary>Rises with every change, so that a head never recurs.</summary>
    public long Revision { get; init; }

    /// <summary>The generation in which the log was last cleared. Positions compare only while this stays the same.</summary>
    public long ClearedIn { get; init; }

    /// <summary>Rises with every lease.</summary>
    public long Generation { get; init; }

    /// <summary>Random per lease. Distinguishes two attempts at one generation, and generations that recur after a restore.</summary>
    public long Nonce { get; init; }

    /// <summary>The node that holds the lease; empty after a release.</summary>
    public Guid Holder { get; init; }

    public ImmutableArray<PageLogLevel> Levels { get; init; } = NoLevels;

    /// <summary>The newest transaction.</summary>
    public long Position => Levels[0].Last;

    public long Bytes => Levels.Sum(level => level.Bytes);

    internal bool IsSameRevision(PageLogHead other) => Revision == other.Revision && Nonce == other.Nonce;

    internal PageLogHead With(int level, PageLogLevel state) => this with { Levels = Levels.SetItem(level, state) };
}
