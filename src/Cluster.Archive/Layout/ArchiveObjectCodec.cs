using Cluster.ObjectStores.Stores;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys;

namespace Cluster.Archive.Layout;

/// <summary>Encodes, decodes and validates side objects and gaps (docs/formats/archive.md).</summary>
internal static class ArchiveObjectCodec
{
    private const string Format = "cluster-archive-side";

    private const int LayeredVersion = 2, InlineVersion = 3;

    public static byte[] Encode(ArchiveObject value) => Encode(value, content: null);

    /// <param name="content">The stored bytes of its file, if that is inline.</param>
    internal static byte[] Encode(ArchiveObject value, byte[]? content)
    {
        Invariant.Check((value.Files is [{ IsInline: true }]) == (content is not null), "an inline file has its content");
        if (Flaw(value) is { } flaw)
            throw new ArchiveException(value.Name, flaw);
        return SealedJson.Seal(new StoredSide
        {
            Format = Format,
            Version = content is not null ? InlineVersion : value.IsLayered ? LayeredVersion : SealedJson.Version,
            Kind = Name(value.Kind),
            Object = value.Name,
            Cluster = value.ClusterId,
            Generation = value.Generation,
            Node = value.Node,
            CreatedAt = value.CreatedAt,
            Lz4 = value.Encoding.HasFlag(ArchiveEncoding.Lz4),
            Age = value.Encoding.HasFlag(ArchiveEncoding.Age),
            PlainBytes = value.PlainBytes,
            Recipients = value.Recipients,
            Reason = value.Reason,
            Files = [.. value.Files.Select(StoredFile.Of)],
            Ranges = [.. value.Ranges.Select(StoredRange.Of)],
            Content = content,
        });
    }

    /// <summary>
    /// Throws <see cref="ArchiveException"/> unless the bytes are a valid side object or gap whose name matches
    /// <paramref name="sideName"/>, relative to the root.
    /// </summary>
    public static ArchiveObject Decode(ReadOnlySpan<byte> bytes, string sideName) =>
        SealedJson.Open(bytes, Format, InlineVersion, sideName, (StoredSide side) => Read(side, sideName));

    /// <summary>The stored bytes of the inline file of that name, from its side object.</summary>
    internal static byte[] ContentOf(ReadOnlySpan<byte> side, string name) =>
        SealedJson.Open(side, Format, InlineVersion, name, static (StoredSide stored) => StoredJson.Present(stored.Content));

    private static ArchiveObject Read(StoredSide side, string sideName)
    {
        var value = new ArchiveObject
        {
            Kind = KindOf(side.Kind),
            Name = side.Object,
            ClusterId = side.Cluster,
            Generation = side.Generation,
            Node = side.Node,
            CreatedAt = side.CreatedAt,
            Encoding = (side.Lz4 ? ArchiveEncoding.Lz4 : 0) | (side.Age ? ArchiveEncoding.Age : 0),
            PlainBytes = side.PlainBytes,
            Recipients = side.Recipients,
            Reason = side.Reason,
            Files = [.. side.Files.Select(static file => StoredJson.Present(file).ToFile())],
            Ranges = [.. side.Ranges.Select(static range => StoredJson.Present(range).ToRange())],
        };
        if (side.Content is not null)
            value = value is { Kind: ArchiveObjectKind.Tail, Files: [var only] }
                ? value with { Files = [only with { IsInline = true }] }
                : throw new FormatException("only a tail may hold its content");
        if (value.SideName != sideName)
            throw new ArchiveException(sideName, $"it was written as {value.SideName} and then copied or renamed");
        return Flaw(value) is { } flaw ? throw new ArchiveException(sideName, flaw) : value;
    }

    /// <summary>Describes a violation of ArchiveObject.A3 or of the ordering rules, or returns null.</summary>
    private static string? Flaw(ArchiveObject value)
    {
        if (!ObjectName.IsValid(value.Name) || value.PlainBytes < 0 || value.Generation < 0)
            return "a field is out of range";
        var folder = value is { IsLayered: true, Kind: ArchiveObjectKind.Snapshot, Ranges: [var only] }
            ? ArchiveNames.Snapshots(only.Shard)
            : value.Name + "/";
        foreach (var file in value.Files)
        {
            if (!ObjectName.IsValid(file.Name) || file.Bytes < 0 || file.Sha256.Length != 64
                || file.PlainSha256?.Length != (value.IsLayered ? 64 : null)
                || !(file.Name == value.Name || file.Name.StartsWith(folder, StringComparison.Ordinal)))
                return $"its entry for file {file.Name} is invalid";
        }

        var counts = value.Kind switch
        {
            ArchiveObjectKind.Segment => value.Files.Count == 1 && value.Ranges.Count == 1,
            ArchiveObjectKind.Tail => value.Files.Count == 1 && value.Ranges.Count >= 1,
            ArchiveObjectKind.Snapshot => value.Files.Count >= 1 && value.Ranges.Count == 1,
            _ => value.Files.Count == 0 && value.Ranges.Count == 1 && value.Reason is not null,
        };
        if (!counts)
            return "it has the wrong number of files or ranges for its kind";
        long offset = 0;
        var shards = new HashSet<int>();
        foreach (var range in value.Ranges)
        {
            if (range.Shard < -1 || !shards.Add(range.Shard) || range.Offset != offset || range.Bytes < 0)
                return $"the range of shard {range.Shard} is misplaced or duplicated";
            offset += range.Bytes;
            if (RangeFlaw(value.Kind, range) is { } flaw)
                return $"the range of shard {range.Shard}: {flaw}";
        }

        return value.Kind == ArchiveObjectKind.Gap || offset == value.PlainBytes ? null : "its ranges do not cover its content";
    }

    private static string? RangeFlaw(ArchiveObjectKind kind, ArchiveRange range)
    {
        if (range.First < Lsn.First || range.Last < range.First || range.TermBefore < Term.None)
            return "its first or last LSN is invalid";
        var jumps = range.Jumps ?? [];
        if ((range.FirstTime > range.LastTime && jumps.Count == 0) || jumps.Any(jump => jump.Lsn <= range.First || jump.Lsn > range.Last))
            return "its times are out of order";
        if (range.Phases.Any(mark => mark.Lsn < range.First || mark.Lsn > range.Last || mark.Phase > MovePhase.Open))
            return "a phase is unknown or outside its records";
        var before = range.TermBefore;
        var at = kind == ArchiveObjectKind.Snapshot ? Lsn.None : range.First - 1;
        foreach (var start in range.Terms)
        {
            if (start.Term < before || start.First <= at || start.First > range.Last || start.Term.IsNone)
                return "its terms are out of order";
            (before, at) = (start.Term.Next, start.First);
        }

        if (kind == ArchiveObjectKind.Gap)
            return range.Marks.Count == 0 && range.Terms.Count == 0 ? null : "a gap must not have digests or terms";
        if (range.Terms.Count == 0 || (kind != ArchiveObjectKind.Snapshot && range.Terms[0].First != range.First))
            return "the term of its first record is missing";
        if (kind == ArchiveObjectKind.Snapshot)
            return range.Marks.Count == 1 && range.Marks[0].Lsn == range.Last ? null : "a snapshot must list only its final digest";
        if (range.Marks.Count < 2 || range.Marks[0].Lsn != range.First - 1 || range.Marks[^1].Lsn != range.Last
            || (range.First == Lsn.First && range.Marks[0].Digest != 0))
            return "its first or last digest is missing";
        for (var i = 1; i < range.Marks.Count; i++)
        {
            if (range.Marks[i].Lsn <= range.Marks[i - 1].Lsn)
                return "its digests are out of order";
        }

        // Without the required marks it might not link to its neighbours.
        var next = 0;
        foreach (var position in ArchiveMarks.Positions(range.First - 1, range.Last))
        {
            while (range.Marks[next].Lsn < position)
                next++;
            if (range.Marks[next].Lsn != position)
                return $"the digest of record {position} is missing";
        }

        return null;
    }

    private static string Name(ArchiveObjectKind kind) => kind switch
    {
        ArchiveObjectKind.Segment => "segment",
        ArchiveObjectKind.Tail => "tail",
        ArchiveObjectKind.Snapshot => "snapshot",
        _ => "gap",
    };

    private static ArchiveObjectKind KindOf(string? name) => name switch
    {
        "segment" => ArchiveObjectKind.Segment,
        "tail" => ArchiveObjectKind.Tail,
        "snapshot" => ArchiveObjectKind.Snapshot,
        "gap" => ArchiveObjectKind.Gap,
        _ => throw new FormatException($"kind {name}"),
    };
}
