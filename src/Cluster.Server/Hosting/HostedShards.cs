using System.Collections.Concurrent;
using Akka.Actor;
using Cluster.Actors;
using Cluster.Actors.Archive;
using Cluster.Actors.Dispatch;
using Cluster.Actors.Peers;
using Cluster.Platform.Memory;
using Cluster.Platform.Threading;
using Cluster.Replication;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Contracts;
using Cluster.Shards.Reads;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage.Records;
using Cluster.Storage.Snapshots;
using Cluster.Storage.Store;
using VoterConfiguration = Cluster.Replication.Configuration;

namespace Cluster.Server.Hosting;

/// <summary>
/// The shard state that outlives an ActorSystem: open replicas, queues, published states, the timer and the cold-read threads. Created
/// once, when the topology is known.
/// </summary>
internal sealed class HostedShards : NodeShards
{
    /// <summary>The incarnation of every replica in a cluster's first topology.</summary>
    private const long FirstIncarnation = 1;

    /// <summary>The maximum age of an idle shard's newest record when archiving is on.</summary>
    private static readonly TimeSpan TimeRecordInterval = TimeSpan.FromSeconds(10);

    private readonly NodeStorage _storage;
    private readonly ClusterSettings _settings;
    private readonly ClusterLineage _lineage;
    private readonly NodeClocks _clocks;
    private readonly TimeProvider _time;
    private readonly ShardSettings _shardSettings;
    private readonly ShardTicker _ticker;
    private readonly BlockingWorkers _workers;
    private readonly NodeTransfers _transfers;
    private readonly ConcurrentDictionary<int, LocalShard> _local = [];

    /// <summary>
    /// Shards whose replica was removed from this node. Their incarnation is negative, so the missing folder is not data loss.
    /// </summary>
    private readonly HashSet<int> _vacated;

    /// <summary>Each begins after the one before it.</summary>
    private volatile Task _lastDrop = Task.CompletedTask;

    public HostedShards(
        NodeStorage storage, ClusterSettings settings, ClusterLineage lineage, int shards, NodeClocks clocks, TimeProvider time)
    {
        _storage = storage;
        _settings = settings;
        _lineage = lineage;
        _clocks = clocks;
        _time = time;
        ShardCopy.DeleteLeftover(storage.Folder);
        _shardSettings = new ShardSettings
        {
            WriteTimeout = settings.WriteTimeout,
            CommandTimeLimit = settings.Get(ReplicationSection.CommandTimeLimit),
            ElectionTimeout = settings.ElectionTimeout,
            CommitPolicy = settings.CommitPolicy,
            Reads = settings.Reads,
            ClockDriftPercent = settings.ClockDriftPercent,
            IsArchived = settings.Archive is not null,
            TimeRecordInterval = settings.Archive is null ? TimeSpan.Zero : TimeRecordInterval,
            SegmentAgeMax = settings.Archive?.SegmentAge ?? TimeSpan.Zero,
            BalanceLeadersAfter = settings.BalanceLeadersAfter,
            CommitLagMax = settings.CommitLagMax,
        };
        Threads = storage.Threads with { Scripts = settings.Threads.PlanFor(shards).Scripts };
        _workers = BlockingWorkers.ForNode(Threads);
        _transfers = new NodeTransfers(TimeProvider.System, bytesPerSecond: settings.CopyBytesPerSecond);
        SlotPolicies.Configured = settings.SlotLimits;
        Archive = settings.Archive is { } target
            ? ArchiveHosting.Create(target, storage, settings, lineage, shards, clocks.Hybrid.TimeOfDay)
            : null;
        Directory = new ShardDirectory(shards);
        Router = new ShardRouter(shards, _shardSettings, time) { Clock = clocks.Hybrid };
        Router.Databases = settings.Get(RespSection.Databases);
        Router.AllowsMoreDatabases = () => Allows(Feature.DatabaseCount);
        Router.Broker.SetDefaultNotifications(settings.Notifications);
        _ticker = new ShardTicker(new ThreadTimers(time), _shardSettings.TickInterval, storage.Environment.Space);
        Directory.Shares.LimitChanged += WakeAll;
        _vacated = [.. storage.State.Shards.Where(shard =>
            storage.State.Find(shard) is { Incarnation: <= 0 } && !storage.Environment.Files.FolderExists(FolderOf(shard)))];
    }

    /// <inheritdoc cref="ShardServices.HasSuccessor"/>
    public Func<bool> HasSuccessor { get; init; } = static () => false;

    /// <inheritdoc cref="ShardServices.IsMoveForced"/>
    public Func<bool> IsMoveForced { get; init; } = static () => false;

    /// <inheritdoc cref="ShardServices.Allows"/>
    public Func<Feature, bool> Allows { get; init; } = static _ => false;

    /// <inheritdoc cref="ShardServices.ReportedEpoch"/>
    public Func<Guid, long, long?> ReportedEpoch { get; init; } = static (_, _) => 0;

    public ThreadPlan Threads { get; }

    public override ShardDirectory Directory { get; }

    public override ShardRouter Router { get; }

    public override ArchiveContext? Archive { get; }

    public override ShardStore? StoreOf(int shard) => _local.TryGetValue(shard, out var local) ? local.HealthyStore : null;

    /// <summary>Replicas of this node whose files are still being read.</summary>
    public int Opening => _local.Values.Count(static shard => shard.IsOpening);

    public void WakeAll() => _ticker.WakeAll();

    public override Props PropsOf(int shard, TopologyContent topology, IShardPeers peers)
    {
        var services = new ShardServices
        {
            NodeId = _storage.State.NodeId,
            Settings = _shardSettings,
            Peers = peers,
            HasSuccessor = HasSuccessor,
            IsMoveForced = IsMoveForced,
            Allows = Allows,
            ReportedEpoch = ReportedEpoch,
            Parking = (peers as NodePeers)?.Parking,
            Router = Router,
            Directory = Directory,
            Ticker = _ticker,
            Workers = _workers,
            Transfers = _transfers,
            Archiver = Archive?.Archiver,
            Hybrid = _clocks.Hybrid,
            Clocks = _clocks,
            Time = _time,
            SlotPolicies = SlotPolicies,
            Regions = NodeRegions.Of(topology.Nodes),
        };
        return ShardActor.Props(services, LocalShardOf(shard, topology)).WithDispatcher(ShardExecutor.DispatcherId);
    }

    /// <summary>Flushes and closes the replicas. Call only after the last ActorSystem has ended.</summary>
    public override void Dispose()
    {
        Archive?.FinishAsync().GetAwaiter().GetResult();
        Task.WaitAll([.. _local.Values.Select(shard => shard.CloseAsync())]);
        // Failures are logged by those who asked.
        _lastDrop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
        Archive?.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _ticker.Dispose();
        _workers.Dispose();
        _transfers.Dispose();
    }

    /// <summary>The state says first that the replica has left, so that a missing folder is never taken for a loss.</summary>
    internal override Task DropAsync(int shard, bool keepsFolder)
    {
        var (state, environment, earlier) = (_storage.State, _storage.Environment, _lastDrop);
        _local.TryRemove(shard, out var local);
        return _lastDrop = Task.Run(async () =>
        {
            await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (local is not null) await local.CloseAsync().ConfigureAwait(false);
            if (keepsFolder) return;
            if (state.Find(shard) is { Incarnation: > 0 } replica)
            {
                var saved = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
                state.Save(shard, replica with { Incarnation = -replica.Incarnation }, saved.SetResult);
                if (await saved.Task.ConfigureAwait(false) is { } failure) throw failure;
            }

            await WorkerPool.Shared.RunAsync(() =>
            {
                if (environment.Files.FolderExists(FolderOf(shard)))
                    environment.WithReserve(forState: true, () => SnapshotInstall.Delete(environment, FolderOf(shard)));
                _storage.SharedWal.Release(shard);
            }).ConfigureAwait(false);
        });
    }

    private string FolderOf(int shard) => Path.Combine(_storage.Folder, ShardFolders.NameOf(shard));

    /// <summary>Called by one guardian at a time.</summary>
    private LocalShard LocalShardOf(int shard, TopologyContent topology)
    {
        if (_local.TryGetValue(shard, out var known)) return known;
        var voters = topology.BirthOf(shard);
        var local = new LocalShard(new LocalShardOptions
        {
            Shard = shard,
            Folder = FolderOf(shard),
            ClusterId = _lineage.ClusterId,
            RecoveryGeneration = _lineage.Generation,
            Environment = _storage.Environment,
            StateFile = _storage.State,
            SharedWal = _storage.SharedWal,
            Initial = new VoterConfiguration(Lsn.None, [.. voters.Select(voter => new Member(voter, FirstIncarnation))], []),
            InitialIncarnation = voters.Contains(_storage.State.NodeId) ? FirstIncarnation : 0,
            StartsVacant = _storage.State.Find(shard) is null ? !voters.Contains(_storage.State.NodeId) : _vacated.Contains(shard),
            IsPlacedElsewhere = topology.Nodes.Any(node => node.Id != _storage.State.NodeId),
            GoesOnInDoubt = _storage.LostWrites.Set,
            SegmentBytes = _settings.SegmentBytes,
            BufferBytes = Math.Clamp(MemoryBudget.OfProcess.Plan.Bytes / 32 / topology.Map.Running.Length, 256 << 10, 8 << 20),
            Fsync = _settings.Fsync,
            Merge = _settings.Merge,
            WalKeepBytes = _settings.WalKeepBytes,
        });
        _local[shard] = local;
        return local;
    }
}
