using System.Collections.Concurrent;
using Cluster.Commands.Keys;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Slots;
using Cluster.Shards.Threads;
using Cluster.Storage.Integrity;
using Cluster.Storage.Keys.Merge;

namespace Cluster.Shards.Status;

internal enum ShardRole
{
    Follower,
    Leader,
    Learner,

    /// <summary>It follows the log for reads, and is never to vote.</summary>
    Reader,
}

/// <summary>The states of a shard replica, as shown to operators. Values travel between nodes: append only.</summary>
internal enum ShardState
{
    Recovering,
    CatchingUp,
    Replicating,
    Leading,
    Fenced,
    Stopping,
}

/// <summary>The last known status of one replica.</summary>
internal sealed record ReplicaStatus(Guid Node, ShardRole Role, ShardState State, long AppliedLsn, long DurableLsn)
{
    internal bool Votes => Role is ShardRole.Leader or ShardRole.Follower;
}

/// <summary>A shard's leader, as far as this node knows.</summary>
internal sealed record ShardLeadership(long Term, Guid? Leader)
{
    public static readonly ShardLeadership Unknown = new(0, null);
}

/// <summary>
/// The published state of one shard on this node. One writer (the shard's actor), any reader. Each field is consistent in itself;
/// fields may be of slightly different moments.
/// </summary>
internal sealed class ShardCell(int shard)
{
    private readonly ChangeSignal _changed = new();
    private volatile ShardLeadership _leadership = ShardLeadership.Unknown;
    private volatile ReplicaStatus[] _replicas = [];
    private long _commitLsn;
    private long _appendedLsn;
    private long _durableLsn;
    private int _state = (int)ShardState.Recovering;
    private volatile bool _local;
    private volatile bool _parked;
    private volatile bool _diverged;
    private volatile ShardReport _report = ShardReport.None;
    private volatile SlotReport _slots = SlotReport.None;
    private volatile StorageReport? _storage;
    private volatile ResyncReport? _resync;
    private volatile bool _stale;
    private volatile bool _writesStopped;
    private volatile bool _archivesRests;
    private volatile ShardRest? _rest;
    private int _snapshotsSent;
    private long _freshAt;
    private long _ledUntil = long.MinValue;
    private volatile bool _hasLedKeys;
    private long _keys;
    private long _expiringKeys;
    private readonly (long Keys, long Expiring)[] _databases = new (long, long)[Databases.CountMax];
    private volatile bool _diskFull;

    /// <summary>Boxes the value, so that it is replaced atomically.</summary>
    private sealed record StorageReport(MergeStatus Value);

    public int Shard { get; } = shard;

    /// <summary>Completes with the next commit, or change of the leader or of the local replica's state. Take it before reading.</summary>
    internal Task Changed => _changed.Next;

    public ShardLeadership Leadership
    {
        get => _leadership;
        internal set
        {
            _leadership = value;
            _changed.Raise();
        }
    }

    /// <summary>The registry of the shard's replicas; refreshed a few times per second unless it is parked.</summary>
    public ShardReport Report { get => _report; internal set => _report = value; }

    /// <summary>What the log is kept for. Refreshed once per second unless it is parked.</summary>
    public SlotReport Slots { get => _slots; internal set => _slots = value; }

    public ShardCounters Counters { get; } = new();

    internal KeyTraffic Traffic { get; } = new();

    /// <summary>A replica that catches up may have data that was deleted long ago.</summary>
    internal bool IsSizeLocal => HasLocalReplica && State is ShardState.Replicating or ShardState.Leading;

    internal ShardSize Size => IsSizeLocal ? LocalSize : ReportedSize;

    internal ShardSize LocalSize { get; set; }

    /// <summary>By the shard's leader. The topology actor writes it.</summary>
    internal ShardSize ReportedSize { get; set; }

    /// <summary>Until then <see cref="ReportedSize"/> is zero, whatever the shard holds.</summary>
    internal bool IsSizeReported { get; set; }

    /// <summary>As the shard's leader has sampled it last. The topology actor writes it while another node leads.</summary>
    internal Coldness Coldness { get; set; }

    /// <summary>Deleted values of the local replica whose pages wait for the sweep.</summary>
    internal long Markers { get; set; }

    /// <summary>Why the last roll call could not give the shard a leader, and what to do. It counts while there is none.</summary>
    public string? Obstacle { get; internal set; }

    /// <summary>The LSN of its seal, once this node has led the shard and seen that committed. Otherwise 0.</summary>
    internal long SealedAt { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Of a child that this node leads: its last archived record, once the archive's map has the child.</summary>
    internal Lsn ArchivedCopy { get; set; }

    /// <summary>Of a child: an LSN at which the local replica had the whole copy of its parents. Otherwise 0.</summary>
    internal long FilledAt { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    internal bool HasWholeCopy => FilledAt > 0 && DurableLsn >= FilledAt;

    /// <summary>Of the local replica's files.</summary>
    internal DamageList Damage { get; set; } = new();

    /// <summary>The long command that has held the shard for seconds, or null.</summary>
    internal string? HeldBy { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Of the writes that this node has held as the leader.</summary>
    internal RefusalStreak Refusals { get; } = new();

    /// <summary>Of the work that only a leader does.</summary>
    internal LastingFailures LeaderFailures { get; } = new();

    /// <summary>Refreshed a few times per second.</summary>
    public IReadOnlyList<ReplicaStatus> Replicas => _replicas;

    /// <summary>True if this node has a replica of the shard.</summary>
    public bool HasLocalReplica
    {
        get => _local;
        internal set
        {
            _local = value;
            _changed.Raise();
        }
    }

    /// <summary>The local replica is idle, and the heartbeats between the nodes vouch for it.</summary>
    public bool Parked { get => _parked; internal set => _parked = value; }

    /// <summary>State of the local replica.</summary>
    public ShardState State
    {
        get => (ShardState)Volatile.Read(ref _state);
        internal set
        {
            if (value == State) return;
            if (State == ShardState.Leading && Keys > 0) _hasLedKeys = true;
            if (value == ShardState.Leading) Volatile.Write(ref _ledUntil, long.MaxValue);
            else if (State == ShardState.Leading) Volatile.Write(ref _ledUntil, Environment.TickCount64);
            Volatile.Write(ref _state, (int)value);
            _changed.Raise();
        }
    }

    /// <summary>When this node last led the shard, as <see cref="Environment.TickCount64"/>. The maximum while it leads.</summary>
    public long LedUntil => Volatile.Read(ref _ledUntil);

    /// <summary>A leadership of this node has ended while the shard had keys.</summary>
    public bool HasLedKeys => _hasLedKeys;

    /// <summary>The local replica is open and takes part in its shard.</summary>
    public bool IsRunning => HasLocalReplica && State is ShardState.CatchingUp or ShardState.Replicating or ShardState.Leading;

    /// <summary>The local replica's disk is nearly full or cannot be written: as a leader it would reject writes.</summary>
    public bool IsDiskFull { get => _diskFull; internal set => _diskFull = value; }

    /// <summary>From this <see cref="Environment.TickCount64"/> on, a refusal for lack of disk space counts as lasting.</summary>
    public long LacksRoomFrom { get => Volatile.Read(ref field); internal set => Volatile.Write(ref field, value); } = long.MaxValue;

    /// <summary>Committed keys of the local replica.</summary>
    public long Keys { get => Volatile.Read(ref _keys); internal set => Volatile.Write(ref _keys, value); }

    /// <summary>Those of <see cref="Keys"/> that have a time to live.</summary>
    public long ExpiringKeys { get => Volatile.Read(ref _expiringKeys); internal set => Volatile.Write(ref _expiringKeys, value); }

    /// <summary>The share of one database in both counts.</summary>
    internal ref (long Keys, long Expiring) KeysOf(int database) => ref _databases[database];

    /// <summary>Committed and visible on this node.</summary>
    public long CommitLsn
    {
        get => Volatile.Read(ref _commitLsn);
        internal set
        {
            if (value == _commitLsn) return;
            Volatile.Write(ref _commitLsn, value);
            _changed.Raise();
        }
    }

    public long AppendedLsn { get => Volatile.Read(ref _appendedLsn); internal set => Volatile.Write(ref _appendedLsn, value); }

    public long DurableLsn { get => Volatile.Read(ref _durableLsn); internal set => Volatile.Write(ref _durableLsn, value); }

    /// <summary>The local replica's log differs from its leader's, and it takes part in nothing (R12).</summary>
    public bool IsDiverged { get => _diverged; internal set => _diverged = value; }

    /// <summary>What the local replica's files hold; null until it was looked at. Refreshed once per second.</summary>
    public MergeStatus? Storage
    {
        get => _storage?.Value;
        internal set => _storage = value is { } status ? new StorageReport(status) : null;
    }

    /// <summary>
    /// The local replica is new and has not caught up, or it waits for a snapshot. In the second case it serves a consistent but old state
    /// and rejects bookmarks.
    /// </summary>
    public bool IsStale { get => _stale; internal set => _stale = value; }

    /// <summary>Writes are rejected because too much log waits for the archive. Only this node's archiver sets it.</summary>
    public bool WritesStopped { get => _writesStopped; internal set => _writesStopped = value; }

    /// <summary>The node's archiver stores <see cref="Rest"/>, so the idle shard needs no time records.</summary>
    internal bool ArchivesRests { get => _archivesRests; set => _archivesRests = value; }

    /// <summary>The newest one that this node has proven as the leader. It stays true.</summary>
    internal ShardRest? Rest { get => _rest; set => _rest = value; }

    /// <summary>Null if no other replica has reported its memory.</summary>
    internal ReplicaMemory? OtherReplicas { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The snapshot that this replica is receiving, or null.</summary>
    public ResyncReport? Resync { get => _resync; internal set => _resync = value; }

    /// <summary>
    /// The local replica shows everything that its leader had committed at this time, in monotonic µs; 0 if unknown. It is not updated
    /// while the replica leads or is parked.
    /// </summary>
    public long FreshAt { get => Volatile.Read(ref _freshAt); internal set => Volatile.Write(ref _freshAt, value); }

    public ResyncCounters Resyncs { get; } = new();

    /// <summary>How often a snapshot took the place of this replica's data.</summary>
    public long FullResyncs => Resyncs.Full;

    /// <summary>Snapshots that this replica is sending to others.</summary>
    public int SnapshotsSent { get => Volatile.Read(ref _snapshotsSent); internal set => Volatile.Write(ref _snapshotsSent, value); }

    internal void SetReplicas(ReplicaStatus[] replicas) => _replicas = replicas;

    /// <summary>Adds what counts towards the node's totals.</summary>
    internal ShardCell Plus(ShardCell other)
    {
        CommitLsn += other.CommitLsn;
        Counters.Add(other.Counters);
        Resyncs.Add(other.Resyncs);
        Traffic.Add(other.Traffic);
        Damage.CountFound(other.Damage.Found);
        return this;
    }
}

/// <summary>All shards as this node sees them: for routing hints, topology and metrics.</summary>
internal sealed class ShardDirectory
{
    private readonly Lock _gate = new();

    /// <summary>The totals of the forgotten shards, the meta shard, and the data shards. Replaced, never changed.</summary>
    private volatile ShardCell[] _cells = [new(ShardId.Meta)];

    /// <summary>Stands for all forgotten shards. It has the number of the first.</summary>
    private ShardCell? _blank;

    /// <summary>Of the forgotten shards that this node has led. A client's map may still name this node for their keys.</summary>
    private readonly ConcurrentDictionary<int, (long Until, bool HadKeys)> _led = [];

    private volatile ShardMap _map = null!;

    public ShardDirectory(int shards)
    {
        Shares = new ShardShares(this);
        Adopt(ShardMap.Initial(shards));
    }

    /// <summary>This node has begun to lead a shard, and its cell shows that. Raised on the shard's actor.</summary>
    internal event Action? LeadershipBegan;

    /// <summary>This node is cut off, and sends its clients to other nodes.</summary>
    internal bool IsWithdrawn { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>How many numbers data shards have had. After a move, not all of those serve or run.</summary>
    public int Shards => _map.Shards.Length;

    /// <summary>That of the node's newest topology. Commands are routed by <see cref="ShardRouter.Map"/>, which may be ahead.</summary>
    internal ShardMap Map => _map;

    internal IEnumerable<ShardCell> Serving => _map.Serving.Select(shard => this[shard]);

    /// <inheritdoc cref="ShardMap.Running"/>
    internal IEnumerable<ShardCell> Running => _map.Running.Select(shard => this[shard]);

    /// <summary>For sums over the data shards since the node started, which never fall. One cell has those of all that are gone.</summary>
    internal IEnumerable<ShardCell> Counted => _cells.Where((cell, at) => at != ShardId.Meta + 2 && cell != _blank);

    public LongScripts Scripts { get; } = new();

    internal ShardShares Shares { get; }

    internal CombinedCommands Combined { get; } = new();

    public ShardCell this[int shard] => _cells[shard + 2];

    /// <summary>One caller at a time, and before <see cref="ShardRouter.Adopt"/>.</summary>
    internal void Adopt(ShardMap map)
    {
        lock (_gate)
        {
            var added = Enumerable.Range(_cells.Length, map.Shards.Length + 2 - _cells.Length).Select(static at => new ShardCell(at - 2));
            _cells = [.. _cells, .. added];
        }

        _map = map;
    }

    /// <summary><see cref="ShardCell.LedUntil"/> and <see cref="ShardCell.HasLedKeys"/>, also of a shard that is gone.</summary>
    internal (long Until, bool HadKeys) LedOf(int shard)
    {
        // The cell first: it is replaced only after the entry is there.
        var cell = this[shard];
        return _led.GetValueOrDefault(shard, (cell.LedUntil, cell.HasLedKeys));
    }

    /// <summary>Gives up the cell of a shard that is gone. Its actor has ended.</summary>
    internal void Forget(int shard)
    {
        lock (_gate)
        {
            if (this[shard] == (_blank ??= new ShardCell(shard))) return;
            if (LedOf(shard) is { Until: > long.MinValue } led) _led[shard] = led;
            ShardCell[] cells = [.. _cells];
            (cells[0], cells[shard + 2]) = (new ShardCell(ShardId.Meta).Plus(cells[0]).Plus(this[shard]), _blank);
            _cells = cells;
        }
    }

    internal void NoteLeadership() => LeadershipBegan?.Invoke();
}
