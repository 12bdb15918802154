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
            return Of(StoredJson.Read<Stored>(content));
        }
        catch (Exception error) when (StoredJson.IsMalformed(error))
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
        var stored = new Stored
        {
            Prefix = Root.Prefix,
            Cluster = Root.Cluster,
            Generation = Root.Generation,
            Request = Request,
            KeepExpired = KeepExpired,
            Moment = Moment,
            Branches = Branches.Values.Any(static branch => branch > 0) ? Branches : null,
            Phase = Phase.ToString(),
            NewCluster = Cluster.Cluster,
            NewNode = Cluster.Node,
            ShardCount = Cluster.ShardCount,
            Map = Cluster.History?.ToRows(),
            Settings = Cluster.Settings,
            Lacking = [.. Lacking.Select(static finding => new StoredFinding(finding.Kind.ToString(), finding.Name, finding.Text))],
            Shards = [.. Shards.Select(shard => new[] { shard.Key, shard.Value.Value, MomentOf(shard.Key) })],
        };
        return JsonSerializer.SerializeToUtf8Bytes(stored, StoredJson.Options);
    }

    private static RestoreMark Of(Stored stored)
    {
        // A row has the shard, its last LSN and, except in the oldest files, its moment.
        if (!Array.TrueForAll(stored.Shards, static row => row is { Length: >= 2 }))
            throw new FormatException("a shard must have its last LSN");
        return new()
        {
            Root = new ArchiveRoot(stored.Prefix, stored.Cluster, stored.Generation),
            Request = stored.Request,
            KeepExpired = stored.KeepExpired,
            Moment = stored.Moment,
            Branches = stored.Branches ?? new Dictionary<int, int>(),
            Phase = Enum.Parse<RestorePhase>(stored.Phase),
            Cluster = new RestoredCluster(stored.NewCluster, stored.NewNode, stored.ShardCount, stored.Settings)
            {
                History = stored.Map is null ? null : MoveHistory.FromRows(stored.Map),
            },
            Shards = stored.Shards.ToDictionary(static row => checked((int)row[0]), static row => new Lsn(row[1])),
            Moments = stored.Shards.Where(static row => row.Length > 2).ToDictionary(static row => (int)row[0], static row => row[2]),
            Lacking = [.. (stored.Lacking ?? []).Select(StoredJson.Present).Select(ToFinding)],
        };
    }

    private static ArchiveFinding ToFinding(StoredFinding stored) =>
        new(Enum.Parse<ArchiveFindingKind>(stored.Kind), stored.Name, stored.Text);

    private sealed record StoredFinding(string Kind, string Name, string Text);

    private sealed record Stored
    {
        public required string Prefix { get; init; }
        public required Guid Cluster { get; init; }
        public required long Generation { get; init; }
        public required string Request { get; init; }
        public required bool KeepExpired { get; init; }
        public required long Moment { get; init; }
        public IReadOnlyDictionary<int, int>? Branches { get; init; }
        public required string Phase { get; init; }
        public required Guid NewCluster { get; init; }
        public required Guid NewNode { get; init; }
        public required int ShardCount { get; init; }
        public int[][]? Map { get; init; }
        public required IReadOnlyDictionary<string, string> Settings { get; init; }
        public StoredFinding[]? Lacking { get; init; }
        public required long[][] Shards { get; init; }
    }
}

/// <summary>A data folder holds an unfinished restore. The message says what to do.</summary>
internal sealed class UnfinishedRestoreException(string message) : StorageException(message);
