using System.Text.Json;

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

    public byte[] Encode() => SealedJson.Seal(Format, writer =>
    {
        writer.WriteString("node", Node);
        writer.WriteString("process", Process);
        writer.WriteNumber("renewal", Renewal);
        writer.WriteNumber("durationMs", DurationMs);
        writer.WriteNumber("renewedAt", RenewedAt);
        writer.WriteStartArray("heads");
        foreach (var head in Heads)
        {
            writer.WriteStartArray();
            writer.WriteNumberValue(head.Shard);
            writer.WriteNumberValue(head.Lsn.Value);
            SealedJson.WriteDigest(writer, head.Digest);
            if (head.Branch > 0)
                writer.WriteNumberValue(head.Branch);
            writer.WriteEndArray();
        }

        writer.WriteEndArray();
        if (Rests.Count > 0)
            WriteRests(writer);
        if (Checks is null)
            return;
        writer.WriteStartObject("checks");
        Checks.Write(writer);
        writer.WriteEndObject();
    });

    public static ArchiveLeaseDocument Decode(ReadOnlySpan<byte> bytes, string name) => SealedJson.Open(bytes, Format, name, root =>
    {
        var heads = new List<ArchiveHead>();
        foreach (var entry in root.GetProperty("heads").EnumerateArray())
            heads.Add(entry.GetArrayLength() is 3 or 4
                ? new ArchiveHead(entry[0].GetInt32(), new Lsn(entry[1].GetInt64()), SealedJson.ReadDigest(entry[2]))
                    { Branch = entry.GetArrayLength() == 4 ? entry[3].GetUInt16() : 0 }
                : throw new FormatException("a head must have three or four values"));
        var lease = new ArchiveLeaseDocument
        {
            Node = root.GetProperty("node").GetGuid(),
            Process = root.GetProperty("process").GetGuid(),
            Renewal = root.GetProperty("renewal").GetInt64(),
            DurationMs = root.GetProperty("durationMs").GetInt64(),
            RenewedAt = root.GetProperty("renewedAt").GetInt64(),
            Heads = heads,
            Rests = root.TryGetProperty("rests", out var rests) ? [.. rests.EnumerateArray().Select(ReadRest)] : [],
            Checks = root.TryGetProperty("checks", out var checks) ? CheckNotes.Read(checks) : null,
        };
        return lease.Name == name ? lease : throw new ArchiveException(name, $"it was written as {lease.Name} and then copied or renamed");
    });

    private static ArchiveRest ReadRest(JsonElement entry) => entry.GetArrayLength() == 5
        ? new(entry[0].GetInt32(), new Term(entry[2].GetInt64()), new Lsn(entry[3].GetInt64()), entry[4].GetInt64())
            { Branch = entry[1].GetUInt16() }
        : throw new FormatException("a rest must have five values");

    private void WriteRests(Utf8JsonWriter writer)
    {
        writer.WriteStartArray("rests");
        foreach (var rest in Rests)
        {
            writer.WriteStartArray();
            foreach (var value in (ReadOnlySpan<long>)[rest.Shard, rest.Branch, rest.Term.Value, rest.Last.Value, rest.Through])
                writer.WriteNumberValue(value);
            writer.WriteEndArray();
        }

        writer.WriteEndArray();
    }
}
