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

    public byte[] Encode() => SealedJson.Seal(new Stored
    {
        Format = Format,
        Version = History is null ? SealedJson.Version : MovedVersion,
        Sequence = Sequence,
        Cluster = ClusterId,
        Generation = Generation,
        Shards = ShardCount,
        CreatedAt = CreatedAt,
        HashSlots = [.. HashSlots.Select(static slots => new[] { slots.From, slots.To, slots.Shard })],
        Settings = new SortedDictionary<string, string>(Settings.ToDictionary(), StringComparer.Ordinal),
        Map = History?.ToRows(),
    });

    public static ArchiveInfo Decode(ReadOnlySpan<byte> bytes, string name)
    {
        var info = SealedJson.Open<Stored, ArchiveInfo>(bytes, Format, MovedVersion, name, Of);
        return info.Name == name && info.ShardCount > 0
            ? info
            : throw new ArchiveException(name, $"it was written as {info.Name} and then copied or renamed");
    }

    private static ArchiveInfo Of(Stored stored)
    {
        var history = stored.Version == MovedVersion ? MoveHistory.FromRows(StoredJson.Present(stored.Map)) : null;
        if (history is not null && history.Shards.Count != stored.Shards)
            throw new FormatException("the map must have every shard");
        return new()
        {
            Sequence = stored.Sequence,
            ClusterId = stored.Cluster,
            Generation = stored.Generation,
            ShardCount = stored.Shards,
            CreatedAt = stored.CreatedAt,
            HashSlots = [.. stored.HashSlots.Select(ToHashSlots)],
            Settings = stored.Settings.ToDictionary(static setting => setting.Key, static setting => StoredJson.Present(setting.Value)),
            History = history,
        };
    }

    private static ArchivedHashSlots ToHashSlots(int[] row) => row is [var from, var to, var shard]
        ? new(from, to, shard)
        : throw new FormatException("a hash slot range must have three values");

    private sealed record Stored : SealedDocument
    {
        public required long Sequence { get; init; }
        public required Guid Cluster { get; init; }
        public required long Generation { get; init; }
        public required int Shards { get; init; }
        public required long CreatedAt { get; init; }
        public required int[][] HashSlots { get; init; }
        public required IReadOnlyDictionary<string, string> Settings { get; init; }
        public int[][]? Map { get; init; }
    }
}
