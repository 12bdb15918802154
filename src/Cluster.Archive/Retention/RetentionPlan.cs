using System.Collections.Frozen;
using Cluster.Archive.Chain;

namespace Cluster.Archive.Retention;

/// <param name="Shard">-1 is the meta shard.</param>
/// <param name="Oldest">The oldest snapshot to keep. Null if no snapshot qualifies, in which case nothing is deleted.</param>
/// <param name="Snapshots">The number of snapshots to keep.</param>
internal sealed record ShardRetention(int Shard, ArchiveObject? Oldest, int Snapshots);

/// <summary>
/// The objects that may be deleted from an archive. A pure function of its objects.
/// Invariants:
/// T1 Each shard keeps a snapshot whose chain reaches as far as any other. Only objects that end at or before that snapshot are deleted, so
///   every remaining snapshot keeps its whole chain.
/// T2 An object with records of several shards is deleted only if all of them allow it.
/// T3 An unmerged tail is also deleted when whole segments lead past its end from every earlier start.
/// T4 A snapshot's age is the lesser of the elapsed time shown by the shard's later records and the difference in the store's modification
///   times. The local clock is not used.
/// T5 No start outlives its chain, which would create a hole.
/// T6 An abandoned branch stays whole until the newest one has a snapshot that is old enough to be its oldest.
/// T7 A shard that a move has replaced goes as a whole, after the last of the meta shard's snapshots that could need it.
/// T8 A part stays while a remaining snapshot lists it, or may do so because its side object is unreadable.
/// </summary>
/// <param name="Deletions">Chain starts come first, so that an interruption leaves no hole (T5).</param>
internal sealed record RetentionPlan(IReadOnlyList<ArchiveObject> Deletions, IReadOnlyList<ShardRetention> Shards)
{
    /// <summary>A tail this old is no longer managed by the process that uploaded it.</summary>
    private const long TailAgeMicros = 2 * 3_600_000_000L;

    public long Bytes => Deletions.SelectMany(static value => value.Files).Where(file => !Shared.Contains(file.Name))
        .DistinctBy(static file => file.Name).Sum(static file => file.Bytes);

    /// <summary>The parts of <see cref="Deletions"/> that must stay (T8).</summary>
    internal IReadOnlySet<string> Shared { get; init; } = FrozenSet<string>.Empty;

    /// <summary>Older recovery generations to delete entirely.</summary>
    public IReadOnlyList<ArchiveRoot> Generations { get; init; } = [];

    /// <param name="now">µs since 1970. Used for T3 alone, and only if the store has no modification times.</param>
    public static RetentionPlan Make(ArchiveCatalog catalog, RetentionPolicy policy, long now)
    {
        var objects = catalog.Objects.Where(catalog.IsUsable).ToList();
        var chains = new Dictionary<int, ShardChains>();
        var shards = new SortedDictionary<int, ShardRetention>();
        var spared = new Dictionary<int, IReadOnlyList<ArchiveChain>>();
        foreach (var shard in objects.SelectMany(static value => value.Ranges).Select(static range => range.Shard).Distinct())
        {
            chains[shard] = catalog.Chains(shard);
            shards[shard] = Keep(catalog, chains[shard], policy);
            var whole = ChainBuilder.Build(shard, objects.Where(static value => value.Kind != ArchiveObjectKind.Tail));
            spared[shard] = whole.Branch == chains[shard].Branch ? whole.Chains : [];
        }

        bool IsNeeded(int shard) => !catalog.Former.IsObsolete(shard, shards.GetValueOrDefault(-1)?.Oldest);
        bool IsObsolete(ArchiveRange range) => !IsNeeded(range.Shard);
        bool IsAbandoned(ArchiveRange range) => range.Branch < chains[range.Shard].Branch;
        bool IsOld(ArchiveRange range) =>
            shards[range.Shard].Oldest is { } oldest && (IsAbandoned(range) || range.Last <= oldest.Ranges[0].Last);
        bool IsCovered(ArchiveRange range) => !IsAbandoned(range) && !chains[range.Shard].Times.IsDatedByUpload(range.Last)
            && spared[range.Shard].Any(chain => chain.StartMark.Lsn < range.Last)
            && spared[range.Shard].All(chain => chain.StartMark.Lsn >= range.Last || chain.End >= range.Last);
        bool IsLeftOver(ArchiveObject tail) => (catalog.LastStoredAt - catalog.StoredAt(tail) ?? now - tail.CreatedAt) > TailAgeMicros;

        bool MayGo(ArchiveObject value) => value.Kind switch
        {
            _ when value.Ranges.All(IsObsolete) => true,
            ArchiveObjectKind.Snapshot when !IsAbandoned(value.Ranges[0]) =>
                shards[value.Ranges[0].Shard].Oldest is { } oldest && value.Ranges[0].Last < oldest.Ranges[0].Last,
            ArchiveObjectKind.Tail =>
                value.Ranges.All(range => IsOld(range) || IsObsolete(range) || (IsLeftOver(value) && IsCovered(range))),
            _ => IsOld(value.Ranges[0]),
        };

        // T5: a tail that stays for another shard may hold this shard's first record.
        var births = objects.FindAll(IsBirth);
        while (births.Where(value => !MayGo(value)).SelectMany(static value => value.Ranges)
            .FirstOrDefault(range => range.First == Lsn.First && IsOld(range)) is { Shard: var held })
            shards[held] = new ShardRetention(held, null, chains[held].Chains.Count(static chain => chain.Start is not null));

        var deletions = objects.Where(MayGo).OrderBy(value => value.Ranges.All(IsObsolete))
            .ThenBy(static value => value.Kind == ArchiveObjectKind.Snapshot ? 0 : IsBirth(value) ? 1 : 2)
            .ThenBy(static value => value.Kind == ArchiveObjectKind.Segment).ThenBy(static value => value.Name, StringComparer.Ordinal);
        var plan = new RetentionPlan([.. deletions], [.. shards.Values.Where(shard => IsNeeded(shard.Shard))]);
        return plan with { Shared = SharedParts(catalog, plan.Deletions) };
    }

    /// <summary>The folders of the shards that have a snapshot whose parts are unknown.</summary>
    internal static HashSet<string> DoubtfulSnapshots(ArchiveCatalog catalog) =>
    [
        .. catalog.Findings.Where(static finding => finding.Kind == ArchiveFindingKind.Unreadable)
            .Select(static finding => ArchiveNames.SnapshotsOf(finding.Name)).OfType<string>(),
    ];

    private static HashSet<string> SharedParts(ArchiveCatalog catalog, IReadOnlyList<ArchiveObject> deletions)
    {
        var (going, doubtful) = (deletions.Select(static value => value.Name).ToHashSet(), DoubtfulSnapshots(catalog));
        return
        [
            .. catalog.Objects.Where(value => value.IsLayered
                    && (!going.Contains(value.Name) || doubtful.Contains(ArchiveNames.SnapshotsOf(value.Name) ?? "")))
                .SelectMany(static value => value.Files, static (_, file) => file.Name),
        ];
    }

    private static bool IsBirth(ArchiveObject value) =>
        value.Kind != ArchiveObjectKind.Snapshot && value.Ranges.Any(static range => range.First == Lsn.First);

    /// <summary>A snapshot's age in µs (T4).</summary>
    private static long Age(ArchiveCatalog catalog, ShardTimes times, ArchiveObject snapshot) =>
        Math.Min(times.PassedSince(snapshot.Ranges[0].Last), catalog.LastStoredAt - catalog.StoredAt(snapshot) ?? long.MaxValue);

    private static ShardRetention Keep(ArchiveCatalog catalog, ShardChains all, RetentionPolicy policy)
    {
        var (shard, chains) = (all.Shard, all.Chains);
        var furthest = chains.Count == 0 ? Lsn.None : chains.Max(static chain => chain.End);
        var snapshots =
            chains.Where(static chain => chain.Start is not null).OrderByDescending(static chain => chain.StartMark.Lsn).ToList();
        var keepFor = (long)policy.KeepFor.TotalMicroseconds;
        var kept = 0;
        foreach (var chain in snapshots)
        {
            kept++;

            // T1: a snapshot before a gap does not reach the end, and a broken chain must never be the only one kept.
            if (chain.End == furthest && Age(catalog, all.Times, chain.Start!) >= keepFor && kept >= Math.Max(1, policy.SnapshotsMin))
                return new ShardRetention(shard, chain.Start, kept);
        }

        return new ShardRetention(shard, null, snapshots.Count);
    }
}
