using System.Collections.Immutable;

namespace Cluster.Archive.Layout;

/// <summary>What a lease says about the cluster's checks of the archive (docs/formats/archive.md). Times are µs since 1970.</summary>
internal sealed record CheckNotes
{
    public static readonly CheckNotes None = new();

    /// <summary>When each shard's contents were last compared with their hashes.</summary>
    public ImmutableSortedDictionary<int, long> VerifiedAt { get; init; } = ImmutableSortedDictionary<int, long>.Empty;

    /// <summary>When a test last passed, whether it restored anything or only compared hashes; 0 if none has.</summary>
    public long TestedAt { get; init; }

    /// <summary>When a test last restored all shards; 0 if none has.</summary>
    public long RestoredAt { get; init; }

    /// <summary>The objects that a check has found damaged, by their names below the root.</summary>
    public IReadOnlyList<string> Damaged { get; init; } = [];

    public static CheckNotes Of(Stored stored) => new()
    {
        VerifiedAt = stored.Verified.Select(ToTime).DistinctBy(static entry => entry.Key).ToImmutableSortedDictionary(),
        TestedAt = stored.TestedAt,
        RestoredAt = stored.RestoredAt,
        Damaged = [.. stored.Damaged.OfType<string>()],
    };

    public Stored ToStored() =>
        new([.. VerifiedAt.Select(static entry => new[] { entry.Key, entry.Value })], TestedAt, RestoredAt, [.. Damaged]);

    private static KeyValuePair<int, long> ToTime(long[] row) => row is [var shard, var time]
        ? new(checked((int)shard), time)
        : throw new FormatException("a verification must have two values");

    internal sealed record Stored(long[][] Verified, long TestedAt, long RestoredAt, string?[] Damaged);
}
