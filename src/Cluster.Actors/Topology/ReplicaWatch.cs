using Cluster.Platform.Memory;
using Cluster.Shards.Contracts;
using Cluster.Shards.Status;

namespace Cluster.Actors.Topology;

/// <summary>What a replica can do for its shard. The letters travel between nodes. An unknown one counts as out of service.</summary>
internal enum ReplicaCondition
{
    Absent = '-',
    Current = '+',

    /// <summary>It stores records, but may not open again before its repair.</summary>
    Damaged = 'd',
    /// <summary>It stores records, but its node could not serve their SQLite databases or buckets yet.</summary>
    Rebuilding = 'r',

    Behind = 'b',

    /// <summary>It knows no leader.</summary>
    Waiting = 'w',
    DiskFull = 'f',
    MemoryFull = 'm',
    Stopping = 's',
    Opening = 'o',
    Fenced = 'x',

    /// <summary>Never sent: its node is silent.</summary>
    Unreached = '?',
}

/// <summary>Judges a node's own replicas by their published state, so it wakes no shard. Thread-safe.</summary>
/// <param name="heartbeat">An idle replica hears its leader only that often.</param>
internal sealed class ReplicaWatch(TimeSpan heartbeat)
{
    /// <summary>A replica is behind once its data is this old, or its disk has synced nothing of a backlog for as long.</summary>
    private readonly long _behindMicros = Math.Max(5_000_000, 6 * (long)heartbeat.TotalMicroseconds);

    private readonly Dictionary<int, Progress> _progress = [];
    private string _last = "";

    public bool IsStopping { get; set; }

    /// <summary>The node asks for its permit to stop. It may take that back, and serves in the meantime.</summary>
    public bool HasAnnouncedStop { get => Volatile.Read(ref field); set => Interlocked.Exchange(ref field, value); }

    /// <inheritdoc cref="ReplicaCondition.Rebuilding"/>
    public Func<bool> IsRebuilding { get; set; } = static () => false;

    public static ReplicaCondition ConditionOf(string letters, int shard) =>
        shard + 1 < letters.Length ? (ReplicaCondition)letters[shard + 1] : ReplicaCondition.Absent;

    /// <summary>One letter for each shard number, from the meta shard on. It allocates only after a change.</summary>
    public string Read(NodeShards shards, long now)
    {
        Span<char> letters = stackalloc char[shards.Directory.Shards + 1];
        lock (_progress)
        {
            foreach (int shard in _progress.Keys)
                if (!shards.Directory[shard].HasLocalReplica) _progress.Remove(shard);
            for (int i = 0; i < letters.Length; i++) letters[i] = (char)Judge(shards, shards.Directory[i - 1], now);
            if (IsRebuilding()) letters.Replace((char)ReplicaCondition.Current, (char)ReplicaCondition.Rebuilding);
            return _last = letters.SequenceEqual(_last) ? _last : letters.ToString();
        }
    }

    private ReplicaCondition Judge(NodeShards shards, ShardCell cell, long now)
    {
        if (!cell.HasLocalReplica) return ReplicaCondition.Absent;
        bool lags = Lags(cell, now);
        if (cell.State == ShardState.Fenced || cell.IsDiverged) return ReplicaCondition.Fenced;
        if (!cell.IsRunning) return ReplicaCondition.Opening;
        if (IsStopping || HasAnnouncedStop) return ReplicaCondition.Stopping;

        // A parked replica does not look at its disk, so its cell would not tell.
        if (shards.StoreOf(cell.Shard)?.Log.Shortage is not null) return ReplicaCondition.DiskFull;
        if (cell.Leadership.Leader is null) return ReplicaCondition.Waiting;
        var memory = MemoryBudget.OfProcess;
        if (cell.Shard != ShardId.Meta && memory.KeyBytes > memory.Plan.FollowerKeyBytesMax) return ReplicaCondition.MemoryFull;
        if (lags || cell.State == ShardState.CatchingUp) return ReplicaCondition.Behind;
        return cell.Damage.Ranges.Count > 0 ? ReplicaCondition.Damaged : ReplicaCondition.Current;
    }

    private bool Lags(ShardCell cell, long now)
    {
        var before = _progress.GetValueOrDefault(cell.Shard, new Progress(0, now, now));
        long durable = cell.DurableLsn;
        bool pulls = cell is { State: ShardState.Replicating, Parked: false, Leadership.Leader: not null };
        var after = _progress[cell.Shard] = new Progress(
            durable, durable != before.Durable || durable >= cell.AppendedLsn ? now : before.SyncedAt,
            pulls ? Math.Max(before.FreshAt, cell.FreshAt) : now);
        return now - Math.Min(after.SyncedAt, after.FreshAt) > _behindMicros;
    }

    private readonly record struct Progress(long Durable, long SyncedAt, long FreshAt);
}
