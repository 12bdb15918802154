using System.Collections.Immutable;
using System.Text.Json;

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

    public static CheckNotes Read(JsonElement notes) => new()
    {
        VerifiedAt = notes.GetProperty("verified").EnumerateArray().Select(ReadTime).DistinctBy(static entry => entry.Key)
            .ToImmutableSortedDictionary(),
        TestedAt = notes.GetProperty("testedAt").GetInt64(),
        RestoredAt = notes.GetProperty("restoredAt").GetInt64(),
        Damaged = [.. notes.GetProperty("damaged").EnumerateArray().Select(static name => name.GetString()).OfType<string>()],
    };

    public void Write(Utf8JsonWriter writer)
    {
        writer.WriteStartArray("verified");
        foreach (var (shard, time) in VerifiedAt)
        {
            writer.WriteStartArray();
            writer.WriteNumberValue(shard);
            writer.WriteNumberValue(time);
            writer.WriteEndArray();
        }

        writer.WriteEndArray();
        writer.WriteNumber("testedAt", TestedAt);
        writer.WriteNumber("restoredAt", RestoredAt);
        writer.WriteStartArray("damaged");
        foreach (var name in Damaged)
            writer.WriteStringValue(name);
        writer.WriteEndArray();
    }

    private static KeyValuePair<int, long> ReadTime(JsonElement entry) => entry.GetArrayLength() == 2
        ? new(entry[0].GetInt32(), entry[1].GetInt64())
        : throw new FormatException("a verification must have two values");
}
