using System.Text.Json;
using Cluster.Platform.Files;
using Cluster.Storage.Diagnostics;
using Cluster.Storage.Errors;
using Cluster.Storage.State;

namespace Cluster.Archive.Restore;

internal enum RestorePhase
{
    /// <summary>Records are being restored.</summary>
    Filling,

    /// <summary>A standby that keeps applying new records.</summary>
    Following,

    /// <summary>A standby that is being promoted. It no longer needs the archive.</summary>
    Settling,
}

/// <summary>
/// The file <c>restore.state</c>, which marks an unfinished restore (docs/formats/state-files.md). It is written first and removed last.
/// While it exists no node starts on the folder, and the same restore can resume.
/// </summary>
internal sealed record RestoreMark
{
    public const string FileName = "restore.state";

    /// <summary>"CLUSTRS1".</summary>
    private const ulong Magic = 0x31535254_53554C43;
    private const ushort Version = 1;

    /// <summary>Adds the map of a cluster that has moved keys.</summary>
    private const ushort MovedVersion = 2;

    public required ArchiveRoot Root { get; init; }

    /// <summary>The original request. Only an identical request can resume the restore.</summary>
    public required string Request { get; init; }

    /// <summary>Keys that were live at <see cref="Moment"/> lose their expiry.</summary>
    public required bool KeepExpired { get; init; }

    /// <summary>The branch from which each shard is read; 0 if it is not listed.</summary>
    internal IReadOnlyDictionary<int, int> Branches { get; init; } = new Dictionary<int, int>();

    /// <summary>The time of the restored state, in µs.</summary>
    public required long Moment { get; init; }

    public required RestorePhase Phase { get; init; }

    public required RestoredCluster Cluster { get; init; }

    /// <summary>
    /// The last restored record of each shard; for a standby, as of its last complete round. Setup records for the new cluster follow it.
    /// </summary>
    public required IReadOnlyDictionary<int, Lsn> Shards { get; init; }

    /// <summary><see cref="Moment"/> on the clock that stamped each shard's last record, µs. Empty for a standby.</summary>
    public IReadOnlyDictionary<int, long> Moments { get; init; } = new Dictionary<int, long>();

    /// <summary>The accepted losses, which the run that completes the restore reports.</summary>
    public IReadOnlyList<ArchiveFinding> Lacking { get; init; } = [];

    public long MomentOf(int shard) => Moments.GetValueOrDefault(shard, Moment);

    /// <summary>Null if the folder is not being restored. Throws <see cref="StateFileException"/>.</summary>
    public static RestoreMark? Read(IFileLayer files, string folder)
    {
        var path = Path.Combine(folder, FileName);
        if (StateFile.Read(files, path, Magic, MovedVersion, out _) is not { } content)
            return null;
        try
        {
            using var document = JsonDocument.Parse(content);
            return Parse(document.RootElement);
        }
        catch (Exception error)
            when (error is JsonException or KeyNotFoundException or FormatException or InvalidOperationException or ArgumentException)
        {
            throw new StateFileException(path, error.Message);
        }
    }

    /// <summary>Throws, with instructions, if the folder holds an unfinished restore.</summary>
    public static void CheckWhole(IFileLayer files, string folder)
    {
        if (Read(files, folder) is not { } mark)
            return;
        throw new UnfinishedRestoreException(mark.Phase == RestorePhase.Following
            ? $"{folder} is a standby that follows an archive: promote it to a cluster with `cluster archive open --data {folder}`"
            : $"{folder} holds an unfinished restore ({mark.Request}): run the same `cluster archive restore` again to resume it, "
                + "or delete the folder");
    }

    public void Write(IFileLayer files, string folder, ICrashPoints? crashPoints = null) =>
        StateFile.Write(
            files, Path.Combine(folder, FileName), Magic, Cluster.History is null ? Version : MovedVersion, Encode(), crashPoints);

    /// <summary>Marks the folder as complete.</summary>
    public static void Remove(IFileLayer files, string folder)
    {
        files.Delete(Path.Combine(folder, FileName));
        files.SyncFolder(folder);
    }

    private byte[] Encode()
    {
        using var stream = new MemoryStream();
        using (var writer = new Utf8JsonWriter(stream))
        {
            writer.WriteStartObject();
            writer.WriteString("prefix", Root.Prefix);
            writer.WriteString("cluster", Root.Cluster);
            writer.WriteNumber("generation", Root.Generation);
            writer.WriteString("request", Request);
            writer.WriteBoolean("keepExpired", KeepExpired);
            writer.WriteNumber("moment", Moment);
            if (Branches.Values.Any(static branch => branch > 0))
            {
                writer.WritePropertyName("branches");
                JsonSerializer.Serialize(writer, Branches);
            }

            writer.WriteString("phase", Phase.ToString());
            writer.WriteString("newCluster", Cluster.Cluster);
            writer.WriteString("newNode", Cluster.Node);
            writer.WriteNumber("shardCount", Cluster.ShardCount);
            Cluster.History?.Write(writer, "map");
            writer.WriteStartObject("settings");
            foreach (var (key, value) in Cluster.Settings)
                writer.WriteString(key, value);
            writer.WriteEndObject();
            writer.WriteStartArray("lacking");
            foreach (var finding in Lacking)
            {
                writer.WriteStartObject();
                writer.WriteString("kind", finding.Kind.ToString());
                writer.WriteString("name", finding.Name);
                writer.WriteString("text", finding.Text);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
            writer.WriteStartArray("shards");
            foreach (var (shard, last) in Shards)
            {
                writer.WriteStartArray();
                writer.WriteNumberValue(shard);
                writer.WriteNumberValue(last.Value);
                writer.WriteNumberValue(MomentOf(shard));
                writer.WriteEndArray();
            }

            writer.WriteEndArray();
            writer.WriteEndObject();
        }

        return stream.ToArray();
    }

    private static RestoreMark Parse(JsonElement root) => new()
    {
        Root = new ArchiveRoot(Text(root, "prefix"), root.GetProperty("cluster").GetGuid(), root.GetProperty("generation").GetInt64()),
        Request = Text(root, "request"),
        KeepExpired = root.GetProperty("keepExpired").GetBoolean(),
        Moment = root.GetProperty("moment").GetInt64(),
        Branches = root.TryGetProperty("branches", out var branches) ? branches.Deserialize<Dictionary<int, int>>()! : [],
        Phase = Enum.Parse<RestorePhase>(Text(root, "phase")),
        Cluster = new RestoredCluster(
            root.GetProperty("newCluster").GetGuid(),
            root.GetProperty("newNode").GetGuid(),
            root.GetProperty("shardCount").GetInt32(),
            root.GetProperty("settings").EnumerateObject()
                .ToDictionary(static item => item.Name, static item => item.Value.GetString() ?? "", StringComparer.Ordinal))
        {
            History = root.TryGetProperty("map", out var map) ? MoveHistory.Read(map) : null,
        },
        Shards = root.GetProperty("shards").EnumerateArray()
            .ToDictionary(static item => item[0].GetInt32(), static item => new Lsn(item[1].GetInt64())),
        Moments = root.GetProperty("shards").EnumerateArray().Where(static item => item.GetArrayLength() > 2)
            .ToDictionary(static item => item[0].GetInt32(), static item => item[2].GetInt64()),
        Lacking = root.TryGetProperty("lacking", out var lacking) ? [.. lacking.EnumerateArray().Select(ParseFinding)] : [],
    };

    private static ArchiveFinding ParseFinding(JsonElement item) =>
        new(Enum.Parse<ArchiveFindingKind>(Text(item, "kind")), Text(item, "name"), Text(item, "text"));

    private static string Text(JsonElement root, string name) => root.GetProperty(name).GetString() ?? throw new FormatException(
        $"{name} must be a string");
}

/// <summary>A data folder holds an unfinished restore. The message says what to do.</summary>
internal sealed class UnfinishedRestoreException(string message) : StorageException(message);
