using Cluster.Storage.Log;
using Cluster.Storage.Threading;

namespace Cluster.Storage.State;

/// <summary>
/// Stores the node's identity and the (term, vote, incarnation) of all its shards. All saves of a round share one replacement of the file.
/// An unreadable file stops the node and is never treated as new. Any thread.
/// Invariants:
/// I1 <see cref="Find"/> returns only state that has been reported durable.
/// I2 The state of a failed save is forgotten. A later round would write it over what the reopened replica relies on. A crash before that
///    round may still leave it in the file, so the caller must treat the outcome as unknown.
/// </summary>
internal sealed class NodeStateFile : IStorageParticipant
{
    public const string FileName = "node.state";

    private const ulong Magic = 0x31534E5453554C43; // "CLUSTNS1"
    private const ushort Version = 1;

    private readonly Lock _gate = new();
    private readonly StorageEnvironment _environment;
    private readonly string _path;
    private readonly IStorageLane _lane;

    /// <summary>The durable states, with the newest marks and cluster id.</summary>
    private readonly NodeStateContent _wanted;

    private NodeStateContent _durable;
    private Dictionary<int, ShardReplicaState> _saving = [];
    private List<Action<Exception?>> _waiting = [];

    private NodeStateFile(string path, StorageEnvironment environment, NodeStateContent content)
    {
        _path = path;
        _environment = environment;
        _durable = content;
        _wanted = content.Clone();
        _lane = environment.Scheduler.Assign();
        environment.Scrub?.Include(path, RewriteIfDamaged);
    }

    public Guid NodeId => _wanted.NodeId;

    /// <summary>Null until the node has joined or formed a cluster.</summary>
    public Guid? ClusterId
    {
        get
        {
            lock (_gate)
                return _durable.ClusterId == Guid.Empty ? null : _durable.ClusterId;
        }
    }

    /// <summary>Every shard that was ever created here. A copy.</summary>
    public IReadOnlyList<int> Shards
    {
        get
        {
            lock (_gate)
                return [.. _durable.Shards.Keys.Where(shard => _durable.Shards[shard].State is not null)];
        }
    }

    /// <summary>Reads the file, or creates it with <paramref name="newNodeId"/> in a folder that has none. Blocks.</summary>
    public static NodeStateFile Open(string folder, StorageEnvironment environment, Guid newNodeId)
    {
        var path = Path.Combine(folder, FileName);
        var content = StateFile.Read(environment.Files, path, Magic, Version, out _);
        if (content is not null)
        {
            var found = NodeStateContent.Decode(path, content);
            // I1: an earlier process may have died between the rename and the folder sync. A vote that is reported must be durable.
            environment.Files.SyncFolder(folder);
            return new NodeStateFile(path, environment, found);
        }

        if (newNodeId == Guid.Empty)
            throw new ArgumentException("a node needs an id", nameof(newNodeId));
        var created = new NodeStateContent { NodeId = newNodeId };
        StateFile.Write(environment.Files, path, Magic, Version, created.Encode(), environment.CrashPoints);
        return new NodeStateFile(path, environment, created);
    }

    /// <summary>
    /// Writes the file for a node whose shards were built elsewhere, replacing any earlier attempt. Blocks until it is durable.
    /// </summary>
    public static void Create(
        StorageEnvironment environment, string folder, Guid nodeId, Guid clusterId, IReadOnlyDictionary<int, ShardReplicaState> shards)
    {
        var content = new NodeStateContent { NodeId = nodeId, ClusterId = clusterId };
        foreach (var (shard, state) in shards)
            content.Shards.Add(shard, new NodeStateContent.StoredShard(state, Poisoned: false));
        StateFile.Write(environment.Files, Path.Combine(folder, FileName), Magic, Version, content.Encode(), environment.CrashPoints);
    }

    /// <summary>
    /// Reads the file of a stopped node without changing it; null if there is none. Throws <see cref="StateFileException"/>.
    /// </summary>
    public static NodeStateReport? Inspect(IFileLayer files, string folder)
    {
        var path = Path.Combine(folder, FileName);
        if (StateFile.Read(files, path, Magic, Version, out _) is not { } bytes)
            return null;
        var content = NodeStateContent.Decode(path, bytes);
        var shards = new List<NodeStateReport.ReportedShard>();
        foreach (var (shard, entry) in content.Shards)
            shards.Add(new NodeStateReport.ReportedShard(shard, entry.State, entry.Poisoned));
        return new NodeStateReport(content.NodeId, content.ClusterId == Guid.Empty ? null : content.ClusterId, shards);
    }

    /// <summary>The durable state, null if this shard was never created here.</summary>
    public ShardReplicaState? Find(int shard)
    {
        lock (_gate)
            return _durable.Shards.GetValueOrDefault(shard).State;
    }

    /// <summary>The most recently set mark, which may not be durable yet.</summary>
    public bool IsPoisoned(int shard)
    {
        lock (_gate)
            return _wanted.Shards.GetValueOrDefault(shard).Poisoned;
    }

    /// <summary>Stores the state; <paramref name="done"/> is called on a writer thread, with the error if it is not durable.</summary>
    public void Save(int shard, in ShardReplicaState state, Action<Exception?> done)
    {
        lock (_gate)
        {
            _saving[shard] = state;
            _waiting.Add(done);
        }

        _lane.Schedule(this);
    }

    /// <summary>Stores the cluster id once. A different id is rejected afterwards.</summary>
    public void SaveClusterId(Guid clusterId, Action<Exception?> done)
    {
        lock (_gate)
        {
            if (clusterId == Guid.Empty || (_wanted.ClusterId != Guid.Empty && _wanted.ClusterId != clusterId))
                throw new InvalidOperationException(
                    $"this node belongs to cluster {_wanted.ClusterId} and cannot join cluster {clusterId}");
            _wanted.ClusterId = clusterId;
            _waiting.Add(done);
        }

        _lane.Schedule(this);
    }

    /// <summary>Sets or clears the mark of a failed sync.</summary>
    public void SavePoisoned(int shard, bool poisoned, Action<Exception?> done)
    {
        lock (_gate)
        {
            _wanted.Shards[shard] = _wanted.Shards.GetValueOrDefault(shard) with { Poisoned = poisoned };
            _waiting.Add(done);
        }

        _lane.Schedule(this);
    }

    void IStorageParticipant.WriteStep()
    {
    }

    void IStorageParticipant.SyncStep()
    {
        List<Action<Exception?>> waiting;
        Dictionary<int, ShardReplicaState> saving;
        NodeStateContent content;
        lock (_gate)
        {
            if (_waiting.Count == 0)
                return;
            (waiting, _waiting, saving, _saving) = (_waiting, [], _saving, []);
            content = _wanted.Clone();
        }

        Exception? error = null;
        try
        {
            content.Set(saving);
            Write(content.Encode());
            lock (_gate)
            {
                _durable = content;
                _wanted.Set(saving);
            }
        }
        catch (Exception failure)
        {
            error = failure;
        }

        foreach (var done in waiting)
            done(error);
    }

    private bool RewriteIfDamaged()
    {
        if (!StateFile.IsDamaged(() => StateFile.Read(_environment.Files, _path, Magic, Version, out _)))
            return false;
        lock (_gate)
        {
            _waiting.Add(error =>
            {
                if (error is not null)
                    _environment.Events.ScrubFailed(_path, error);
            });
        }

        _lane.Schedule(this);
        return true;
    }

    /// <summary>Uses the space reserve if necessary: a vote or a mark must not fail on a full disk.</summary>
    private void Write(byte[] content)
    {
        while (true)
        {
            try
            {
                StateFile.Write(_environment.Files, _path, Magic, Version, content, _environment.CrashPoints);
                return;
            }
            catch (StorageFailedException error)
                when (error.Failure == StorageFailure.NoSpace && _environment.Space?.TryRelease(forState: true) == true)
            {
                // Retry with the freed space. Each attempt consumes a step of the reserve, so the loop ends.
            }
        }
    }
}
