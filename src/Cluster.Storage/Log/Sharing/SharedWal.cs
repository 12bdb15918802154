using Cluster.Platform.Memory;
using Cluster.Storage.Files;
using Cluster.Storage.State;
using Cluster.Storage.Threading;

namespace Cluster.Storage.Log.Sharing;

/// <summary>
/// The shared WAL of a node: a second copy of small writes to its shards' logs, so that one sync makes all of them durable (S41).
/// Each lane fills files of its own (<see cref="SharedSync"/>). This class keeps the files that a shard may need at its next opening:
/// those of an earlier process, and those in which a failed log has entries. Any thread.
/// Invariant: a file is deleted or used again only when every shard with entries in it has synced their segments, or has opened since.
/// </summary>
internal sealed class SharedWal : IDisposable
{
    public const string FolderName = "shared-wal";

    public const string Suffix = ".wal";

    private readonly Lock _gate = new(), _creating = new();
    private readonly Dictionary<IStorageLane, SharedSync> _lanes = [];
    private readonly Dictionary<string, KeptFile> _kept = [];
    private readonly StorageEnvironment _environment;
    private readonly string _folder;
    private readonly SharedMarker _marker;

    /// <summary>The shards that have not opened since the marker was found missing or damaged.</summary>
    private readonly HashSet<int> _withoutMarker = [];

    /// <summary>Blocks.</summary>
    /// <param name="folderOf">The folder of a shard.</param>
    public SharedWal(StorageEnvironment environment, string dataFolder, NodeStateFile state, Func<int, string> folderOf)
    {
        _environment = environment;
        _folder = Path.Combine(dataFolder, FolderName);
        // The folder of a replica that still counts may have been moved away, and may come back.
        var shards = state.Shards.Where(shard => state.Find(shard)?.Incarnation > 0 || environment.Files.FolderExists(folderOf(shard)));
        int[] waiting = [.. shards];
        _marker = new SharedMarker(environment.Files, _folder);
        if (_marker.Damage is not null)
            _withoutMarker.UnionWith(waiting);
        foreach (var path in _marker.Found)
            _kept.Add(path, new KeptFile([.. waiting]));
    }

    /// <summary>A lane begins another file when one has this size.</summary>
    public int FileBytes { get; init; } = 4 << 20;

    /// <summary>The most files in use per lane. The next opening reads them into memory.</summary>
    public int FilesMax { get; init; } = Math.Max(2, MemoryBudget.Scale(16));

    /// <summary>With 1, a log that is alone in its round uses the files too. That saves no sync, but serves tests.</summary>
    public int LogsMin { get; init; } = 2;

    /// <summary>Reads the files as a tool must, while no node runs. Blocks.</summary>
    public static List<SharedContent> ReadAll(IFileLayer files, string dataFolder)
    {
        var marker = new SharedMarker(files, Path.Combine(dataFolder, FolderName));
        return [.. marker.Found.Select(path => ContentOf(files, path)), .. LossOf(marker)];
    }

    /// <summary>The files that may have entries of a shard that is not open. Blocks.</summary>
    public List<SharedContent> Read(int shard)
    {
        SharedContent[] loss;
        KeyValuePair<string, KeptFile>[] needed;
        lock (_gate)
        {
            loss = _withoutMarker.Contains(shard) ? LossOf(_marker) : [];
            needed = [.. _kept.Where(kept => kept.Value.Shards.Contains(shard))];
        }

        return [.. needed.Select(kept => kept.Value.Read(_environment, kept.Key)), .. loss];
    }

    /// <summary>The shard has opened, or its folder is deleted for good. Its entries are void. Blocks.</summary>
    public void Release(int shard)
    {
        List<string> unused = [];
        lock (_gate)
        {
            _withoutMarker.Remove(shard);
            foreach (var (path, kept) in _kept)
            {
                kept.Shards.Remove(shard);
                if (kept.Shards.Count == 0 && _kept.Remove(path) && !kept.IsOfLane)
                    unused.Add(path);
            }
        }

        unused.ForEach(Delete);
    }

    public SharedSync Of(IStorageLane lane)
    {
        lock (_gate)
            return _lanes.TryGetValue(lane, out var sync) ? sync : _lanes[lane] = new SharedSync(this, _environment, lane);
    }

    /// <summary>Call after the lanes have stopped.</summary>
    public void Dispose()
    {
        foreach (var sync in _lanes.Values)
            sync.Dispose();
    }

    internal SharedFile NewFile()
    {
        lock (_creating)
            DurableFolder.Ensure(_environment.Files, _folder);
        var name = FormattableString.Invariant($"{_environment.RandomId():x16}{Suffix}");
        return new SharedFile(_environment, Path.Combine(_folder, name), _marker);
    }

    /// <summary>Keeps a lane's file until the shard has opened again. The lane adds no entries to it.</summary>
    internal void Keep(string path, int shard)
    {
        lock (_gate)
        {
            if (!_kept.TryAdd(path, new KeptFile([shard]) { IsOfLane = true }))
                _kept[path].Shards.Add(shard);
        }
    }

    /// <summary>For a lane whose logs no longer need the file. If true, it is no longer the lane's.</summary>
    internal bool TakesOver(string path)
    {
        lock (_gate)
        {
            if (!_kept.TryGetValue(path, out var kept))
                return false;
            kept.IsOfLane = false;
            return true;
        }
    }

    internal void Delete(string path)
    {
        try
        {
            _marker.Set(_environment, path, isNamed: false);
            _environment.CrashPoints.Reached("shared.unnamed");
            _environment.Files.Delete(path);
        }
        catch (StorageFailedException error)
        {
            // Its entries are in synced segments, and the next start deletes it.
            _environment.Events.SharedWalFailed(error);
        }
    }

    private static SharedContent[] LossOf(SharedMarker marker) => marker.Damage is { } damage ? [SharedContent.Lost(damage)] : [];

    private static SharedContent ContentOf(IFileLayer files, string path) =>
        files.FileExists(path) ? SharedContent.Read(files, path) : SharedContent.Lost($"{path} is missing");

    private sealed class KeptFile(HashSet<int> shards)
    {
        private readonly Lock _reading = new();
        private SharedContent? _content;

        public HashSet<int> Shards => shards;

        public bool IsOfLane { get; set; }

        public SharedContent Read(StorageEnvironment environment, string path)
        {
            lock (_reading)
            {
                if (_content is null && (_content = ContentOf(environment.Files, path)) is not { Damage: null, IsTorn: false })
                    environment.Events.SharedWalIncomplete(path, isDamaged: _content.Damage is not null);
                return _content;
            }
        }
    }
}
