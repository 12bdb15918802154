using Cluster.Platform.Threading;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Clocks;
using Cluster.Shards.Status;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Replica;

/// <summary>The handles that the parts of one running replica share. It holds no state of any part.</summary>
internal sealed class ReplicaContext(
    int shard, ShardServices services, ShardStore store, ReplicaCore core, IShardMailbox mailbox, IShardLogger logger)
{
    public int Shard => shard;

    /// <summary>A move has created the shard.</summary>
    public bool IsChild => shard != ShardId.Meta && services.Router.Map[shard].BornIn > 0;

    public Guid Self => services.NodeId;

    public ShardSettings Settings => services.Settings;

    public HybridClock Hybrid => services.Hybrid;

    public ShardRouter Router => services.Router;

    public IShardPeers Peers => services.Peers;

    public IBlockingWorkers Workers => services.Workers;

    public ShardStore Store => store;

    public ReplicaCore Core { get; } = core;

    public Leadership Leadership { get; } = new(core);

    public ShardCell Cell { get; } = services.Directory[shard];

    public LongScripts Scripts => services.Directory.Scripts;

    public MonotonicClock Clock { get; } = new(services.Time);

    public IShardMailbox Mailbox { get; } = mailbox;

    public RepairWaits RepairWaits { get; } = new(mailbox, services.Settings.QueueBatchesMax);

    public IShardLogger Logger => logger;

    public long ElectionTimeoutMicros => (long)Settings.ElectionTimeout.TotalMicroseconds;

    public long WriteTimeoutMicros => (long)Settings.WriteTimeout.TotalMicroseconds;

    /// <summary>The due time of a part that looks for timeouts at intervals.</summary>
    public long NextPollAt => Clock.Now + ShardTicker.PollMicros;

    /// <summary>A node's id, until the topology is known.</summary>
    public Func<Guid, string> NameOf { get; set; } = static node => node.ToString();

    /// <summary>The timestamp for the next record.</summary>
    public long Stamp() => store.Stamp(services.Hybrid);

    /// <inheritdoc cref="ShardServices.Allows"/>
    public bool Allows(Feature feature) => services.Allows(feature);

    /// <inheritdoc cref="ShardServices.ReportedEpoch"/>
    public long? ReportedEpoch(Guid node, long since) => services.ReportedEpoch(node, since);

    public void Send(Guid to, IShardMessage message) => services.Peers.Send(to, shard, message);
}
