using Cluster.Archive.Chain;

namespace Cluster.Archive.Upload;

/// <summary>Where a new leader resumes archiving a shard.</summary>
/// <param name="Head">
/// The end of the archive, or its first hole that the local log can fill. Null if the log continues no chain, so that a snapshot must start
/// a new one.
/// </param>
/// <param name="Segments">The last LSN archived in whole segments.</param>
/// <param name="Snapshots">The end LSNs of the archived snapshots.</param>
/// <param name="Known">The last record of any chain. Without a head, the records from there to the next snapshot are a gap.</param>
/// <param name="NewestSnapshot">When the newest snapshot was made, µs since 1970; 0 if there is none.</param>
internal sealed record TakeoverResult(LogPoint? Head, Lsn Segments, IReadOnlyList<Lsn> Snapshots, ArchiveMark Known, long NewestSnapshot)
{
    /// <summary>The recipient fingerprints of the newest chain's objects; an empty string for an object without one.</summary>
    public IReadOnlyList<string> Recipients { get; init; } = [];

    /// <summary>The newest branch, to which all else here refers.</summary>
    public int Branch { get; init; }

    /// <summary>The last record of any object, even if no chain reaches it.</summary>
    public ArchiveMark Furthest { get; init; }

    /// <summary>The term of <see cref="Furthest"/>.</summary>
    public Term FurthestTerm { get; init; }
}

/// <summary>
/// Finds a shard's archived head from its chains, whichever nodes uploaded them. Reads the objects from the newest snapshot that the local
/// log reaches back to, or else all objects. A digest covers the whole prefix, so a chain whose end matches the local log has the same
/// history. Of several chains, the one that ends first is continued: an earlier leader's snapshot may have left a hole that only that
/// leader knew about.
/// </summary>
internal static class Takeover
{
    /// <param name="source">Must know all committed records.</param>
    /// <param name="tails">The tails of all nodes, read once per round.</param>
    public static async Task<TakeoverResult> FindAsync(ArchiveSource source, SideReader sides, IReadOnlyList<ArchiveObject> tails,
        CancellationToken cancellation)
    {
        var listed = await sides.ListAsync(ArchiveNames.Shard(source.Shard) + "/", cancellation).ConfigureAwait(false);
        var names = listed.FindAll(static name => ArchiveNames.KindOf(name) == ArchiveNameKind.Side);
        var stored = await sides.ReadAsync(
            names.Where(static name => name.Contains("/snapshots/", StringComparison.Ordinal)), listed, cancellation).ConfigureAwait(false);
        var branch = BranchOf([.. stored, .. tails]);
        var from = Snapshots().Where(last => last < source.First).DefaultIfEmpty(Lsn.None).Max();
        var objects =
            await sides.ReadAsync(names.Where(name => SideReader.LastOf(name) >= from), listed, cancellation).ConfigureAwait(false);
        objects.AddRange(tails);
        branch = BranchOf(objects);
        objects.RemoveAll(value => RangeOf(value)?.Branch != branch);
        var furthest = objects.Select(RangeOf).MaxBy(static range => range!.Last);
        return Judge(source, objects, [.. Snapshots()]) with
        {
            Branch = branch,
            Furthest = furthest?.Marks[^1] ?? default,
            FurthestTerm = furthest?.Terms is [.., var last] ? last.Term : Term.None,
        };

        ArchiveRange? RangeOf(ArchiveObject value) => value.Ranges.FirstOrDefault(range => range.Shard == source.Shard);
        int BranchOf(List<ArchiveObject> some) => Math.Max(source.Branch, some.Max(value => RangeOf(value)?.Branch) ?? 0);
        IEnumerable<Lsn> Snapshots() => stored.Select(RangeOf).Where(range => range?.Branch == branch).Select(static range => range!.Last);
    }

    /// <summary>Derives the resume position from a shard's objects.</summary>
    internal static TakeoverResult Judge(ArchiveSource source, IReadOnlyList<ArchiveObject> objects, IReadOnlyList<Lsn> snapshots)
    {
        LogPoint? head = null;
        ArchiveChain? best = null;
        var known = default(ArchiveMark);
        long snapshotTime = 0;
        var chains = ChainBuilder.Build(source.Shard, objects);
        foreach (var chain in chains.Chains)
        {
            if (chain.End > known.Lsn)
                known = new ArchiveMark(chain.End, chain.EndDigest);
            if (chain.Start is { } snapshot)
                snapshotTime = snapshot.CreatedAt;
            if (OwnEnd(source, chain) is { } end && (head is null || end.Lsn < head.Value.Lsn))
                (head, best) = (end, chain);
        }

        // Nothing is archived and the log is complete, so the archive starts at the first record.
        if (head is null && source.First == Lsn.First && known.Lsn.IsNone)
            head = default(LogPoint);
        var encrypted = (chains.Newest?.Objects ?? []).Where(static value => value.Encoding.HasFlag(ArchiveEncoding.Age));
        return new TakeoverResult(head, head is null ? Lsn.None : SegmentsThrough(source, objects, best), snapshots, known, snapshotTime)
        {
            Recipients = [.. encrypted.Select(static value => value.Recipients ?? "").Distinct()],
        };
    }

    /// <summary>The last record of a chain whose digest matches the local log.</summary>
    private static LogPoint? OwnEnd(ArchiveSource source, ArchiveChain chain)
    {
        for (var i = chain.Steps.Count - 1; i >= 0; i--)
        {
            if (source.PointAt(chain.Steps[i].Through) is { } point && point.Digest == chain.Steps[i].DigestAfter)
                return point;
        }

        return source.PointAt(chain.StartMark.Lsn) is { } start && start.Digest == chain.StartMark.Digest ? start : null;
    }

    /// <summary>How far whole segments reach from the start of the local log or of the chain.</summary>
    private static Lsn SegmentsThrough(ArchiveSource source, IReadOnlyList<ArchiveObject> objects, ArchiveChain? chain)
    {
        var at = Lsn.Max(chain?.StartMark.Lsn ?? Lsn.None, source.First - 1);
        for (var moved = true; moved;)
        {
            moved = false;
            foreach (var value in objects)
            {
                if (value.Kind != ArchiveObjectKind.Segment || value.Ranges[0] is not { } range || range.Shard != source.Shard
                    || range.First > at.Next || range.Last <= at)
                    continue;
                if (source.PointAt(range.Last) is not { } point || point.Digest != range.Marks[^1].Digest)
                    continue;
                (at, moved) = (range.Last, true);
            }
        }

        return at;
    }
}
