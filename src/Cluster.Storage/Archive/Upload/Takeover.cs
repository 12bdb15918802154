using Cluster.Storage.Archive.Chain;
using Cluster.Storage.Archive.Layout;

namespace Cluster.Storage.Archive.Upload;

/// <summary>Where a new leader goes on with a shard.</summary>
/// <param name="Head">Where the archive ends, or has its first hole, as far as the log here can fill it; null: it continues nothing that is there, a snapshot must begin a new chain.</param>
/// <param name="Segments">Up to there it has whole segments.</param>
/// <param name="Snapshots">Ends of the snapshots that are there.</param>
/// <param name="Known">The last record that any chain has: with no head, what follows it up to the next snapshot is a gap.</param>
/// <param name="NewestSnapshot">When the newest snapshot was made, µs since 1970; 0 if there is none.</param>
internal sealed record TakeoverResult(LogPoint? Head, Lsn Segments, IReadOnlyList<Lsn> Snapshots, ArchiveMark Known, long NewestSnapshot)
{
    /// <summary>Fingerprints of the recipients that the newest chain is encrypted to; empty text where an object does not say.</summary>
    public IReadOnlyList<string> Recipients { get; init; } = [];
}

/// <summary>
/// Finds the archived head of a shard by its chains, whoever uploaded them. Read are the objects from the newest snapshot on that the own log reaches back to, or all. The digest after a record
/// stands for everything before it: a chain that ends with a record and a digest of the own log holds nothing but the own history. Of several chains the one that ends first is continued: a
/// snapshot that an earlier leader archived may have left a hole before it, which only he could have seen.
/// </summary>
internal static class Takeover
{
    /// <param name="source">Must know all that is committed.</param>
    /// <param name="sides">Of the archive.</param>
    /// <param name="tails">Of all nodes, each read once per round of takeovers.</param>
    /// <param name="cancellation">Of reading.</param>
    public static async Task<TakeoverResult> FindAsync(ArchiveSource source, SideReader sides, IReadOnlyList<ArchiveObject> tails, CancellationToken cancellation)
    {
        var names = new List<(string Name, Lsn Last)>();
        var snapshots = new List<Lsn>();
        var listed = await sides.ListAsync(ArchiveNames.Shard(source.Shard) + "/", cancellation).ConfigureAwait(false);
        foreach (var name in listed)
        {
            if (ArchiveNames.KindOf(name) != ArchiveNameKind.Side || SideReader.LastOf(name) is not { } last)
                continue;
            names.Add((name, last));
            if (name.Contains("/snapshots/", StringComparison.Ordinal))
                snapshots.Add(last);
        }

        var from = snapshots.Where(last => last < source.First).DefaultIfEmpty(Lsn.None).Max();
        var objects = await sides.ReadAsync(names.Where(item => item.Last >= from).Select(static item => item.Name), listed, cancellation).ConfigureAwait(false);
        objects.AddRange(tails);
        return Judge(source, objects, snapshots);
    }

    /// <summary>What the objects of a shard say to its leader.</summary>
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

        // Nothing is archived, and the log is there from its first record on: that is where its archive begins.
        if (head is null && source.First == Lsn.First && known.Lsn.IsNone)
            head = default(LogPoint);
        var encrypted = (chains.Newest?.Objects ?? []).Where(static value => value.Encoding.HasFlag(ArchiveEncoding.Age));
        return new TakeoverResult(head, head is null ? Lsn.None : SegmentsThrough(source, objects, best), snapshots, known, snapshotTime)
        {
            Recipients = [.. encrypted.Select(static value => value.Recipients ?? "").Distinct()],
        };
    }

    /// <summary>The furthest record of a chain that the own log has, too, with the same digest: an archive may hold a history that was given up by an operator.</summary>
    private static LogPoint? OwnEnd(ArchiveSource source, ArchiveChain chain)
    {
        for (var i = chain.Steps.Count - 1; i >= 0; i--)
        {
            if (source.PointAt(chain.Steps[i].Through) is { } point && point.Digest == chain.Steps[i].DigestAfter)
                return point;
        }

        return source.PointAt(chain.StartMark.Lsn) is { } start && start.Digest == chain.StartMark.Digest ? start : null;
    }

    /// <summary>How far whole segments reach from where the own log, or the chain, begins.</summary>
    private static Lsn SegmentsThrough(ArchiveSource source, IReadOnlyList<ArchiveObject> objects, ArchiveChain? chain)
    {
        var at = Lsn.Max(chain?.StartMark.Lsn ?? Lsn.None, source.First - 1);
        for (var moved = true; moved;)
        {
            moved = false;
            foreach (var value in objects)
            {
                if (value.Kind != ArchiveObjectKind.Segment || value.Ranges[0] is not { } range || range.Shard != source.Shard || range.First > at.Next || range.Last <= at)
                    continue;
                if (source.PointAt(range.Last) is not { } point || point.Digest != range.Marks[^1].Digest)
                    continue;
                (at, moved) = (range.Last, true);
            }
        }

        return at;
    }
}
