using System.Collections.Immutable;
using System.Security.Cryptography;
using Cluster.Shards.Topology;
using Cluster.Shards.Wire;

namespace Cluster.Shards.UnsafeRecovery;

/// <summary>A survivor's replica.</summary>
/// <param name="Timestamp">The time of its last record, µs since 1970.</param>
/// <param name="Counts">False if it may lack acknowledged records and so cannot be part of a quorum.</param>
/// <param name="Voters">The voters of the last configuration in its log.</param>
internal sealed record HeldShard(
    int Shard, long LastTerm, long LastLsn, long CommitLsn, long Timestamp, bool Counts, ImmutableArray<Guid> Voters)
{
    /// <summary>Of the last mark in its log.</summary>
    internal MovePhase Phase { get; init; }
}

/// <summary>
/// A stopped node's inventory for an unsafe recovery (docs/formats/recovery-report.md). Each survivor writes one and plans from all. The
/// bytes depend only on the data folder, which reveals a node that has run since.
/// </summary>
internal sealed record SurvivorReport(Guid Node, TopologyContent Topology, ImmutableArray<HeldShard> Shards)
{
    private const byte FormatVersion = 1;

    /// <summary>Adds each replica's phase. Written only if one has a mark.</summary>
    private const byte MovedVersion = 2;

    public HeldShard? Find(int shard)
    {
        foreach (var held in Shards)
            if (held.Shard == shard) return held;
        return null;
    }

    public byte[] Encode()
    {
        using var to = new WireWriter();
        bool hasMarks = Shards.Any(held => held.Phase != MovePhase.None);
        to.U8(hasMarks ? MovedVersion : FormatVersion);
        to.Guid(Node);
        Topology.Write(to);
        to.I32(Shards.Length);
        foreach (var held in Shards)
        {
            to.I32(held.Shard);
            to.I64(held.LastTerm);
            to.I64(held.LastLsn);
            to.I64(held.CommitLsn);
            to.I64(held.Timestamp);
            to.Bool(held.Counts);
            to.Guids(held.Voters);
            if (hasMarks) to.U8((byte)held.Phase);
        }

        return to.ToArray();
    }

    /// <exception cref="WireFormatException">These are not the bytes of a report.</exception>
    public static SurvivorReport Decode(ReadOnlyMemory<byte> bytes)
    {
        var from = new WireReader(bytes);
        byte version = from.U8();
        if (version is not (FormatVersion or MovedVersion))
            throw new WireFormatException($"expected recovery report format {FormatVersion} or {MovedVersion}, got {version}");
        var node = from.Guid();
        var topology = TopologyContent.Read(ref from);
        var shards = ImmutableArray.CreateBuilder<HeldShard>(from.Count(41));
        for (int i = shards.Capacity; i > 0; i--)
        {
            var held = new HeldShard(from.I32(), from.I64(), from.I64(), from.I64(), from.I64(), from.Bool(), from.Guids());
            shards.Add(version == MovedVersion ? held with { Phase = (MovePhase)from.U8() } : held);
        }

        from.End();
        return new SurvivorReport(node, topology, shards.MoveToImmutable());
    }

    /// <summary>
    /// The recovery id: equal exactly for survivors that use the same reports, so independent recoveries never match (ClusterLineage.L2).
    /// </summary>
    public static Guid RecoveryOf(IEnumerable<SurvivorReport> reports)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var report in reports.OrderBy(report => report.Node)) hash.AppendData(SHA256.HashData(report.Encode()));
        return new Guid(hash.GetHashAndReset().AsSpan(0, 16));
    }
}
