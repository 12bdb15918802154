using System.Text.Json;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys;

namespace Cluster.Archive.Layout;

/// <summary>Encodes, decodes and validates side objects and gaps (docs/formats/archive.md).</summary>
internal static class ArchiveObjectCodec
{
    private const string Format = "cluster-archive-side";

    private const int LayeredVersion = 2, InlineVersion = 3;
    private const string ContentField = "content";

    public static byte[] Encode(ArchiveObject value) => Encode(value, content: null);

    /// <param name="content">The stored bytes of its file, if that is inline.</param>
    internal static byte[] Encode(ArchiveObject value, byte[]? content)
    {
        Invariant.Check((value.Files is [{ IsInline: true }]) == (content is not null), "an inline file has its content");
        if (Flaw(value) is { } flaw)
            throw new ArchiveException(value.Name, flaw);
        var version = content is not null ? InlineVersion : value.IsLayered ? LayeredVersion : SealedJson.Version;
        return SealedJson.Seal(Format, version, writer =>
        {
            writer.WriteString("kind", Name(value.Kind));
            writer.WriteString("object", value.Name);
            writer.WriteString("cluster", value.ClusterId);
            writer.WriteNumber("generation", value.Generation);
            writer.WriteString("node", value.Node);
            writer.WriteNumber("createdAt", value.CreatedAt);
            writer.WriteBoolean("lz4", value.Encoding.HasFlag(ArchiveEncoding.Lz4));
            writer.WriteBoolean("age", value.Encoding.HasFlag(ArchiveEncoding.Age));
            writer.WriteNumber("plainBytes", value.PlainBytes);
            if (value.Recipients is not null)
                writer.WriteString("recipients", value.Recipients);
            if (value.Reason is not null)
                writer.WriteString("reason", value.Reason);
            writer.WriteStartArray("files");
            foreach (var file in value.Files)
            {
                writer.WriteStartObject();
                writer.WriteString("name", file.Name);
                writer.WriteNumber("bytes", file.Bytes);
                writer.WriteString("sha256", file.Sha256);
                if (file.PlainSha256 is not null)
                    writer.WriteString("plainSha256", file.PlainSha256);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
            writer.WriteStartArray("ranges");
            foreach (var range in value.Ranges)
                WriteRange(writer, range);
            writer.WriteEndArray();
            if (content is not null)
                writer.WriteBase64String(ContentField, content);
        });
    }

    /// <summary>
    /// Throws <see cref="ArchiveException"/> unless the bytes are a valid side object or gap whose name matches
    /// <paramref name="sideName"/>, relative to the root.
    /// </summary>
    public static ArchiveObject Decode(ReadOnlySpan<byte> bytes, string sideName) =>
        SealedJson.Open(bytes, Format, InlineVersion, sideName, root => Read(root, sideName));

    /// <summary>The stored bytes of the inline file of that name, from its side object.</summary>
    internal static byte[] ContentOf(ReadOnlySpan<byte> side, string name) =>
        SealedJson.Open(side, Format, InlineVersion, name, static root => root.GetProperty(ContentField).GetBytesFromBase64());

    private static ArchiveObject Read(JsonElement root, string sideName)
    {
        var value = new ArchiveObject
        {
            Kind = KindOf(root.GetProperty("kind").GetString()),
            Name = root.GetProperty("object").GetString()!,
            ClusterId = root.GetProperty("cluster").GetGuid(),
            Generation = root.GetProperty("generation").GetInt64(),
            Node = root.GetProperty("node").GetGuid(),
            CreatedAt = root.GetProperty("createdAt").GetInt64(),
            Encoding = (root.GetProperty("lz4").GetBoolean() ? ArchiveEncoding.Lz4 : 0) | (root.GetProperty("age").GetBoolean()
                ? ArchiveEncoding.Age
                : 0),
            PlainBytes = root.GetProperty("plainBytes").GetInt64(),
            Recipients = root.TryGetProperty("recipients", out var recipients) ? recipients.GetString() : null,
            Reason = root.TryGetProperty("reason", out var reason) ? reason.GetString() : null,
            Files = ReadAll(root.GetProperty("files"), ReadFile),
            Ranges = ReadAll(root.GetProperty("ranges"), ReadRange),
        };
        if (root.TryGetProperty(ContentField, out _))
            value = value is { Kind: ArchiveObjectKind.Tail, Files: [var only] }
                ? value with { Files = [only with { IsInline = true }] }
                : throw new FormatException("only a tail may hold its content");
        if (value.SideName != sideName)
            throw new ArchiveException(sideName, $"it was written as {value.SideName} and then copied or renamed");
        return Flaw(value) is { } flaw ? throw new ArchiveException(sideName, flaw) : value;
    }

    private static ArchiveFile ReadFile(JsonElement file) => new(
        file.GetProperty("name").GetString()!, file.GetProperty("bytes").GetInt64(),
        file.GetProperty("sha256").GetString() ?? throw new FormatException("a file must have a hash"))
    {
        PlainSha256 = file.TryGetProperty("plainSha256", out var plain) ? plain.GetString() : null,
    };

    private static void WriteRange(Utf8JsonWriter writer, ArchiveRange range)
    {
        writer.WriteStartObject();
        writer.WriteNumber("shard", range.Shard);
        writer.WriteNumber("first", range.First.Value);
        writer.WriteNumber("last", range.Last.Value);
        writer.WriteNumber("firstTime", range.FirstTime);
        writer.WriteNumber("lastTime", range.LastTime);
        WriteTimes(writer, range);
        WritePhases(writer, range);
        writer.WriteNumber("offset", range.Offset);
        writer.WriteNumber("bytes", range.Bytes);
        if (range.Branch > 0)
            writer.WriteNumber("branch", range.Branch);
        writer.WriteNumber("termBefore", range.TermBefore.Value);
        writer.WriteStartArray("terms");
        foreach (var start in range.Terms)
        {
            writer.WriteStartArray();
            writer.WriteNumberValue(start.Term.Value);
            writer.WriteNumberValue(start.First.Value);
            writer.WriteEndArray();
        }

        writer.WriteEndArray();
        writer.WriteStartArray("digests");
        foreach (var mark in range.Marks)
        {
            writer.WriteStartArray();
            writer.WriteNumberValue(mark.Lsn.Value);
            SealedJson.WriteDigest(writer, mark.Digest);
            writer.WriteEndArray();
        }

        writer.WriteEndArray();
        writer.WriteEndObject();
    }

    private static void WriteTimes(Utf8JsonWriter writer, ArchiveRange range)
    {
        if (range.IsSteady)
            writer.WriteBoolean("steady", true);
        if (range.Jumps is not null)
        {
            writer.WriteStartArray("jumps");
            foreach (var jump in range.Jumps)
            {
                writer.WriteStartObject();
                writer.WriteNumber("lsn", jump.Lsn.Value);
                writer.WriteNumber("before", jump.Before);
                writer.WriteNumber("after", jump.After);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
        }

        if (range.ExpiryOffsets.Count == 0)
            return;
        writer.WriteStartArray("expiryOffsets");
        foreach (var change in range.ExpiryOffsets)
        {
            writer.WriteStartArray();
            writer.WriteNumberValue(change.Lsn.Value);
            writer.WriteNumberValue(change.Offset);
            writer.WriteEndArray();
        }

        writer.WriteEndArray();
    }

    private static void WritePhases(Utf8JsonWriter writer, ArchiveRange range)
    {
        if (range.Phases.Count == 0)
            return;
        writer.WriteStartArray("phases");
        foreach (var mark in range.Phases)
        {
            writer.WriteStartObject();
            writer.WriteNumber("lsn", mark.Lsn.Value);
            writer.WriteNumber("time", mark.Time);
            writer.WriteNumber("phase", (int)mark.Phase);
            writer.WriteNumber("move", mark.Move);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }

    private static ArchivedPhase ReadPhase(JsonElement mark) => new(
        new Lsn(mark.GetProperty("lsn").GetInt64()), mark.GetProperty("time").GetInt64(), (MovePhase)mark.GetProperty("phase").GetByte(),
        mark.GetProperty("move").GetInt32());

    private static TimeJump ReadJump(JsonElement jump) =>
        new(new Lsn(jump.GetProperty("lsn").GetInt64()), jump.GetProperty("before").GetInt64(), jump.GetProperty("after").GetInt64());

    private static ArchiveRange ReadRange(JsonElement element) => new()
    {
        Shard = element.GetProperty("shard").GetInt32(),
        First = new Lsn(element.GetProperty("first").GetInt64()),
        Last = new Lsn(element.GetProperty("last").GetInt64()),
        FirstTime = element.GetProperty("firstTime").GetInt64(),
        LastTime = element.GetProperty("lastTime").GetInt64(),
        IsSteady = element.TryGetProperty("steady", out var steady) && steady.GetBoolean(),
        Jumps = element.TryGetProperty("jumps", out var jumps) ? ReadAll(jumps, ReadJump) : null,
        ExpiryOffsets = element.TryGetProperty("expiryOffsets", out var offsets)
            ? ReadAll(offsets, static pair => new ExpiryOffsetChange(new Lsn(pair[0].GetInt64()), pair[1].GetInt64()))
            : [],
        Phases = element.TryGetProperty("phases", out var phases) ? ReadAll(phases, ReadPhase) : [],
        Offset = element.GetProperty("offset").GetInt64(),
        Bytes = element.GetProperty("bytes").GetInt64(),
        Branch = element.TryGetProperty("branch", out var branch) ? branch.GetUInt16() : 0,
        TermBefore = new Term(element.GetProperty("termBefore").GetInt64()),
        Terms = ReadAll(
            element.GetProperty("terms"), static pair => new TermStart(new Term(pair[0].GetInt64()), new Lsn(pair[1].GetInt64()))),
        Marks = ReadAll(
            element.GetProperty("digests"), static pair => new ArchiveMark(new Lsn(pair[0].GetInt64()), SealedJson.ReadDigest(pair[1]))),
    };

    private static List<T> ReadAll<T>(JsonElement array, Func<JsonElement, T> read)
    {
        var items = new List<T>(array.GetArrayLength());
        foreach (var element in array.EnumerateArray())
        {
            if (element.ValueKind == JsonValueKind.Array && element.GetArrayLength() != 2)
                throw new FormatException("a pair must have two values");
            items.Add(read(element));
        }

        return items;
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
