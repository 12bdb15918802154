using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using Cluster.Actors.Archive;
using Cluster.Actors.Membership;
using Cluster.Actors.Peers;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Remoting;
using Cluster.Actors.Shards;
using Cluster.Actors.Slots;
using Cluster.Actors.Topology;
using Cluster.Commands.Placement;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Contracts;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Topology.Reports;
using Cluster.Storage.Store;

namespace Cluster.Actors;

/// <summary>
/// The node's state outside its actors. It lasts as long as the process, while the ActorSystem may be replaced. Thread-safe.
/// </summary>
internal sealed class NodeContext
{
    private volatile NodeShards? _shards;
    private volatile TopologySnapshot? _topology;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public required DiscoverySettings Contact { get; init; }

    public required IBootstrapStore BootstrapStore { get; init; }

    public required NodeClocks Clocks { get; init; }

    /// <summary>Passes to the clocks which nodes count. No voter waits for a reader's clock.</summary>
    internal void ShowClocks(TopologyContent content) => Clocks.SetNodes(
        Contact.Self.Id, [.. content.Nodes.Select(node => node.Id).Where(node => !content.IsReader(node))], content.MetaVoters);

    public required TimeProvider Time { get; init; }

    public required INodeHost Host { get; init; }

    public required MembershipSettings Membership { get; init; }

    /// <summary>The secrets with which nodes authenticate each other.</summary>
    public SharedSecrets Secrets { get; init; } = new();

    /// <summary>
    /// Opens or creates the shards that a topology places on this node. Blocks; called once per process, off the dispatchers.
    /// </summary>
    public required Func<TopologyContent, NodeShards> OpenShards { get; init; }

    internal SharedConfigEdit? EditSharedConfig { get; init; }

    /// <summary>What a move may take of the disk. It must not block.</summary>
    internal Func<long> SpareDiskBytes { get; init; } = static () => long.MaxValue;

    /// <summary>The disk hangs or fails, so other nodes should lead. It must not block.</summary>
    internal Func<bool> IsDiskUnfit { get; init; } = static () => false;

    /// <summary>False until the cluster has confirmed that the node has missed no change while it was away. It must not block.</summary>
    internal Func<bool> HasNewestSettings { get; init; } = static () => true;

    /// <summary>The archive is changing its store, so the next leader may have to upload again what this node has archived.</summary>
    internal Func<bool> HoldsArchivedLog { get; init; } = static () => false;

    /// <summary>A node on that host has dialled this one with another secret. Called on any thread.</summary>
    internal Action<string> DialledWithOtherSecrets { get; init; } = static _ => { };

    internal Dials Dials { get; } = new();

    internal LastingFailures Failures { get; init; } = new();

    internal NodeAddresses Addresses { get; } = new();

    /// <summary>Where messages for that node go.</summary>
    internal string AddressOf(NodeEntry node) => InOwnScheme(Addresses.RemoteOf(node));

    /// <summary>An address may have been stored before TLS was switched on or off. Akka throws at a scheme without a transport.</summary>
    internal string InOwnScheme(string remote) =>
        string.Concat(Contact.Self.Remote.AsSpan(0, Contact.Self.Remote.IndexOf(':') + 1), remote.AsSpan(remote.IndexOf(':') + 1));

    /// <summary>The status of the peer links, for monitoring.</summary>
    public LinkDirectory Links { get; init; } = new();

    /// <summary>Null until the first topology of this process is known and its shards are open.</summary>
    public NodeShards? Shards { get => _shards; internal set => _shards = value; }

    /// <summary>Each shard's leader and replicas, as reported by the nodes.</summary>
    public ShardMembersMap Members { get; } = new();

    /// <inheritdoc cref="TopologyFreshness"/>
    internal bool IsTopologyCurrent { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    internal ReplicaWatch Replicas => field ?? LazyInitializer.EnsureInitialized(ref field, () => new(Membership.LinkHeartbeat));

    /// <inheritdoc cref="LeaderPenalties.Cut"/>
    internal ImmutableArray<Guid> CutLinks { get; set; } = [];

    /// <summary>The newest snapshot; null until there is a topology.</summary>
    public TopologySnapshot? Topology
    {
        get => _topology;
        internal set
        {
            if (value is not null) _shards?.Adopt(value.Content.Map);
            _topology = value;
            Interlocked.Exchange(ref _changed, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
        }
    }

    /// <summary>Completes when there is a topology with a higher epoch.</summary>
    public async Task TopologyNewerThanAsync(long epoch)
    {
        while (true)
        {
            var changed = Volatile.Read(ref _changed).Task; // read before the check, so that no change is missed
            if (_topology is { } topology && topology.Epoch > epoch) return;
            await changed.ConfigureAwait(false);
        }
    }

    /// <summary>The meta shard's actor in the current ActorSystem, whether this node has a replica or not.</summary>
    public IActorRef? MetaShard { get; internal set; }

    private readonly ConcurrentDictionary<int, (IActorRef Actor, CancellationTokenSource End)> _shardActors = [];

    /// <summary>The actor of a shard on this node in the current ActorSystem; null before there is one.</summary>
    public IActorRef? ShardActor(int shard) => ShardActor(shard, out _);

    /// <param name="ended">Cancelled when the actor is stopped or replaced. It may then leave requests without a reply.</param>
    internal IActorRef? ShardActor(int shard, out CancellationToken ended)
    {
        ended = _shardActors.TryGetValue(shard, out var running) ? running.End.Token : default;
        return running.Actor;
    }

    internal void ShardStarted(int shard, IActorRef actor)
    {
        ShardEnded(shard);
        _shardActors[shard] = (actor, new CancellationTokenSource());
    }

    internal void ShardEnded(int shard)
    {
        if (_shardActors.TryRemove(shard, out var running)) running.End.Cancel();
    }

    /// <summary>The current ActorSystem's slot manager; null before it starts.</summary>
    public IActorRef? SlotManager { get; internal set; }

    public bool LeadsMeta => _shards?.Directory[ShardId.Meta].Leadership.Leader == Contact.Self.Id;
}

/// <summary>A node's open stores, queues and published states. Created once and reused by each ActorSystem.</summary>
internal abstract class NodeShards : IDisposable
{
    public abstract ShardDirectory Directory { get; }

    public abstract ShardRouter Router { get; }

    /// <summary>The log retention limits of replication slots.</summary>
    public SlotPolicies SlotPolicies { get; } = new();

    /// <summary>
    /// The actor of one shard on this node, which holds a replica of it or forwards to those that do.
    /// </summary>
    public abstract Props PropsOf(int shard, TopologyContent topology, IShardPeers peers);

    /// <summary>Null: this node archives nothing.</summary>
    public virtual ArchiveContext? Archive => null;

    /// <summary>The open store of the local replica, or null. Reopening the replica creates a new instance.</summary>
    public virtual ShardStore? StoreOf(int shard) => null;

    public abstract void Dispose();

    /// <summary>Closes this node's replica of a shard that is gone, if it has one. Its actor has ended. One caller at a time.</summary>
    internal virtual Task DropAsync(int shard, bool keepsFolder) => Task.CompletedTask;

    internal void Adopt(ShardMap map)
    {
        if (map == Directory.Map) return;
        Directory.Adopt(map);
        Router.Adopt(map);
    }
}
