using System.Text.Json.Nodes;

namespace Cluster.Archive.Layout;

/// <summary>An archiver's permanent statement of how far a shard has been archived.</summary>
/// <param name="Shard">-1 is the meta shard.</param>
/// <param name="Lsn">The last record.</param>
/// <param name="Digest">The rolling digest after that record.</param>
internal readonly record struct ArchiveHead(int Shard, Lsn Lsn, ulong Digest)
{
    /// <inheritdoc cref="ArchiveRange.Branch"/>
    internal int Branch { get; init; }
}

/// <summary>
/// The only mutable archive object: names the process that archives for a node, and its shards' heads. The process id distinguishes a node
/// from one that runs on a copy of its folder. The heads reveal lost objects at the end of an archive, which would otherwise look complete.
/// </summary>
internal sealed record ArchiveLeaseDocument
{
    private const string Format = "cluster-archive-lease";

    public required Guid Node { get; init; }

    /// <summary>Random for each process start; zero once the lease is released.</summary>
    public required Guid Process { get; init; }

    /// <summary>Increases with each renewal, so that no two renewals have the same bytes.</summary>
    public required long Renewal { get; init; }

    /// <summary>The lease's lifetime after a renewal. Each observer measures it on its own clock.</summary>
    public required long DurationMs { get; init; }

    /// <summary>In µs since 1970. For display only.</summary>
    public required long RenewedAt { get; init; }

    public required IReadOnlyList<ArchiveHead> Heads { get; init; }

    internal IReadOnlyList<ArchiveRest> Rests { get; init; } = [];

    internal CheckNotes? Checks { get; init; }

    public string Name => ArchiveNames.Lease(Node);

    public byte[] Encode() => SealedJson.Seal(new Stored
    {
        Format = Format,
        Version = SealedJson.Version,
        Node = Node,
        Process = Process,
        Renewal = Renewal,
        DurationMs = DurationMs,
        RenewedAt = RenewedAt,
        Heads = [.. Heads.Select(RowOf)],
        Rests = Rests.Count == 0 ? null : [.. Rests.Select(RowOf)],
        Checks = Checks?.ToStored(),
    });

    public static ArchiveLeaseDocument Decode(ReadOnlySpan<byte> bytes, string name)
    {
        var lease = SealedJson.Open(bytes, Format, SealedJson.Version, name, static (Stored stored) => new ArchiveLeaseDocument
        {
            Node = stored.Node,
            Process = stored.Process,
            Renewal = stored.Renewal,
            DurationMs = stored.DurationMs,
            RenewedAt = stored.RenewedAt,
            Heads = [.. stored.Heads.Select(ToHead)],
            Rests = [.. (stored.Rests ?? []).Select(ToRest)],
            Checks = stored.Checks is null ? null : CheckNotes.Of(stored.Checks),
        });
        return lease.Name == name ? lease : throw new ArchiveException(name, $"it was written as {lease.Name} and then copied or renamed");
    }

    private static JsonArray RowOf(ArchiveHead head) => head.Branch > 0
        ? new(head.Shard, head.Lsn.Value, StoredJson.TextOf(head.Digest), head.Branch)
        : new(head.Shard, head.Lsn.Value, StoredJson.TextOf(head.Digest));

    private static long[] RowOf(ArchiveRest rest) => [rest.Shard, rest.Branch, rest.Term.Value, rest.Last.Value, rest.Through];

    private static ArchiveHead ToHead(JsonArray row) => row switch
    {
        [{ } shard, { } lsn, { } digest] => new((int)shard, new Lsn((long)lsn), StoredJson.DigestOf(digest)),
        [{ } shard, { } lsn, { } digest, { } branch] =>
            new((int)shard, new Lsn((long)lsn), StoredJson.DigestOf(digest)) { Branch = (ushort)branch },
        _ => throw new FormatException("a head must have three or four values"),
    };

    private static ArchiveRest ToRest(long[] row) => row is [var shard, var branch, var term, var last, var through]
        ? new(checked((int)shard), new Term(term), new Lsn(last), through) { Branch = checked((ushort)branch) }
        : throw new FormatException("a rest must have five values");

    private sealed record Stored : SealedDocument
    {
        public required Guid Node { get; init; }
        public required Guid Process { get; init; }
        public required long Renewal { get; init; }
        public required long DurationMs { get; init; }
        public required long RenewedAt { get; init; }
        public required JsonArray[] Heads { get; init; }
        public long[][]? Rests { get; init; }
        public CheckNotes.Stored? Checks { get; init; }
    }
}
