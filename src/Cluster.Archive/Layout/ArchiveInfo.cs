using System.Text.Json;

namespace Cluster.Archive.Layout;

/// <summary>Hash slots of a shard, both ends included.</summary>
internal readonly record struct ArchivedHashSlots(int From, int To, int Shard);

/// <summary>
/// The cluster description that a restore needs: shard count, hash slot map and settings. A new one is written on every change, and the
/// highest sequence number wins. Sessions and replication slots are in the shards' logs and snapshots.
/// </summary>
internal sealed record ArchiveInfo
{
    /// <summary>The key in <see cref="Settings"/> for the id of the cluster whose archive this one was restored from.</summary>
    internal const string RestoredFromKey = "restored-from";

    /// <summary>The key for the ids of the clusters that it replaces, with spaces between them.</summary>
    internal const string ReplacesKey = "cluster.archive.replaces";

    private const string Format = "cluster-archive-info";

    /// <summary>Adds <see cref="History"/>. A reader that skipped it would restore parents and children together.</summary>
    private const int MovedVersion = 2;

    public required long Sequence { get; init; }

    public required Guid ClusterId { get; init; }

    public required long Generation { get; init; }

    /// <summary>Excludes the meta shard. After a move it counts every number that a shard has had.</summary>
    public required int ShardCount { get; init; }

    public required long CreatedAt { get; init; }

    public required IReadOnlyList<ArchivedHashSlots> HashSlots { get; init; }

    public required IReadOnlyDictionary<string, string> Settings { get; init; }

    /// <summary>Null until the cluster's first move.</summary>
    internal MoveHistory? History { get; init; }

    public string Name => ArchiveNames.Info(Sequence);

    internal bool Replaces(Guid cluster) =>
        cluster != ClusterId && Settings.GetValueOrDefault(ReplacesKey, "").Split(' ').Contains(cluster.ToString());

    internal static Guid? RestoredFrom(IReadOnlyDictionary<string, string> settings) =>
        Guid.TryParse(settings.GetValueOrDefault(RestoredFromKey), out var cluster) ? cluster : null;

    public byte[] Encode() => SealedJson.Seal(Format, History is null ? SealedJson.Version : MovedVersion, writer =>
    {
        writer.WriteNumber("sequence", Sequence);
        writer.WriteString("cluster", ClusterId);
        writer.WriteNumber("generation", Generation);
        writer.WriteNumber("shards", ShardCount);
        writer.WriteNumber("createdAt", CreatedAt);
        writer.WriteStartArray("hashSlots");
        foreach (var slots in HashSlots)
        {
            writer.WriteStartArray();
            writer.WriteNumberValue(slots.From);
            writer.WriteNumberValue(slots.To);
            writer.WriteNumberValue(slots.Shard);
            writer.WriteEndArray();
        }

        writer.WriteEndArray();
        writer.WriteStartObject("settings");
        foreach (var (key, value) in Settings.OrderBy(static pair => pair.Key, StringComparer.Ordinal))
            writer.WriteString(key, value);
        writer.WriteEndObject();
        History?.Write(writer, "map");
    });

    public static ArchiveInfo Decode(ReadOnlySpan<byte> bytes, string name) => SealedJson.Open(bytes, Format, MovedVersion, name, root =>
    {
        var slots = new List<ArchivedHashSlots>();
        foreach (var entry in root.GetProperty("hashSlots").EnumerateArray())
            slots.Add(entry.GetArrayLength() == 3
                ? new ArchivedHashSlots(entry[0].GetInt32(), entry[1].GetInt32(), entry[2].GetInt32())
                : throw new FormatException(
                "a hash slot range must have three values"));
        var settings = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var setting in root.GetProperty("settings").EnumerateObject())
            settings[setting.Name] = setting.Value.GetString() ?? throw new FormatException("a setting must be a string");
        var info = new ArchiveInfo
        {
            Sequence = root.GetProperty("sequence").GetInt64(),
            ClusterId = root.GetProperty("cluster").GetGuid(),
            Generation = root.GetProperty("generation").GetInt64(),
            ShardCount = root.GetProperty("shards").GetInt32(),
            CreatedAt = root.GetProperty("createdAt").GetInt64(),
            HashSlots = slots,
            Settings = settings,
            History = root.GetProperty("version").GetInt32() == MovedVersion ? MoveHistory.Read(root.GetProperty("map")) : null,
        };
        if (info.History is { } history && history.Shards.Count != info.ShardCount)
            throw new FormatException("the map must have every shard");
        return info.Name == name && info.ShardCount > 0 ? info : throw new ArchiveException(name,
            $"it was written as {info.Name} and then copied or renamed");
    });
}
