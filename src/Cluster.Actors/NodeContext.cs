using Akka.Actor;
using Cluster.Actors.Archive;
using Cluster.Actors.Membership;
using Cluster.Actors.Peers;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Shards;
using Cluster.Actors.Slots;
using Cluster.Actors.Time;
using Cluster.Actors.Topology;
using Cluster.Storage;

namespace Cluster.Actors;

/// <summary>
/// What a node is apart from its actors: it lives as long as the process, while an ActorSystem may be replaced underneath
/// (a node that was downed or quarantined closes nothing on disk). Any thread.
/// </summary>
public sealed class NodeContext
{
    private volatile NodeShards? _shards;
    private volatile TopologySnapshot? _topology;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public required ContactSettings Contact { get; init; }

    public required IBootstrapStore BootstrapStore { get; init; }

    public required NodeClocks Clocks { get; init; }

    /// <summary>Tells the clocks which nodes count, and what the feature level allows.</summary>
    internal void ShowClocks(TopologyContent content) => Clocks.SetNodes(
        Contact.Self.Id, [.. content.Nodes.Select(node => node.Id)], content.MetaVoters, content.Level >= FeatureLevels.ClockRecords);

    public required TimeProvider Time { get; init; }

    public required INodeHost Host { get; init; }

    public required MembershipSettings Membership { get; init; }

    /// <summary>What the nodes of the cluster prove to each other.</summary>
    public SharedSecrets Secrets { get; init; } = new();

    /// <summary>Opens or creates the shards that a topology places on this node. Blocks; called once per process, off the dispatchers.</summary>
    public required Func<TopologyContent, NodeShards> OpenShards { get; init; }

    internal NodeAddresses Addresses { get; } = new();

    /// <summary>Where messages for that node go.</summary>
    internal string AddressOf(NodeEntry node) => InOwnScheme(Addresses.RemoteOf(node));

    /// <summary>An address may have been stored before TLS was switched on or off. Akka throws at a scheme without a transport.</summary>
    internal string InOwnScheme(string remote) =>
        string.Concat(Contact.Self.Remote.AsSpan(0, Contact.Self.Remote.IndexOf(':') + 1), remote.AsSpan(remote.IndexOf(':') + 1));

    /// <summary>The links to other nodes, for operators.</summary>
    public LinkDirectory Links { get; } = new();

    /// <summary>Null until the first topology of this process is known and its shards are open.</summary>
    public NodeShards? Shards { get => _shards; internal set => _shards = value; }

    /// <summary>Who leads and replicates each shard, as the nodes say.</summary>
    public ShardMembersMap Members { get; } = new();

    /// <summary>The newest snapshot; null until there is a topology.</summary>
    public TopologySnapshot? Topology
    {
        get => _topology;
        internal set
        {
            _topology = value;
            Interlocked.Exchange(ref _changed, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
        }
    }

    /// <summary>Completes when there is a topology with a higher epoch.</summary>
    public async Task TopologyNewerThanAsync(long epoch)
    {
        while (true)
        {
            var changed = Volatile.Read(ref _changed).Task; // before the look, so that no change is missed
            if (_topology is { } topology && topology.Epoch > epoch) return;
            await changed.ConfigureAwait(false);
        }
    }

    /// <summary>The meta shard's actor in the current ActorSystem, whether this node has a replica or not.</summary>
    public IActorRef? MetaShard { get; internal set; }

    private readonly System.Collections.Concurrent.ConcurrentDictionary<int, IActorRef> _shardActors = [];

    /// <summary>The actor of a shard on this node in the current ActorSystem; null before there is one.</summary>
    public IActorRef? ShardActor(int shard) => _shardActors.GetValueOrDefault(shard);

    internal void ShardStarted(int shard, IActorRef actor) => _shardActors[shard] = actor;

    /// <summary>Of the current ActorSystem; null before there is one, or without a journal.</summary>
    public IActorRef? SlotManager { get; internal set; }

    public bool LeadsMeta => _shards?.Directory[ShardId.Meta].Leadership.Leader == Contact.Self.Id;
}

/// <summary>The shards of a node: open stores, queues and published states. Made once, handed from ActorSystem to ActorSystem.</summary>
public abstract class NodeShards : IDisposable
{
    public abstract ShardDirectory Directory { get; }

    public abstract ShardRouter Router { get; }

    /// <summary>How long the shards keep their logs for whom.</summary>
    public SlotPolicies SlotPolicies { get; } = new();

    /// <summary>
    /// The actor of one shard on this node, which holds a replica of it or forwards to those that do.
    /// </summary>
    public abstract Props PropsOf(int shard, TopologyContent topology, IShardPeers peers);

    /// <summary>Null: this node archives nothing.</summary>
    public virtual NodeArchive? Archive => null;

    /// <summary>The store of the shard's replica on this node; null if there is none that is open. Another one after the replica was opened anew.</summary>
    public virtual ShardStore? StoreOf(int shard) => null;

    public abstract void Dispose();
}

/// <summary>Times of the membership rules.</summary>
public sealed record MembershipSettings
{
    /// <summary>A member that was unreachable for this long is downed by the leader of the meta shard.</summary>
    public TimeSpan DownAfter { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The replicas of a node that was silent for this long are made anew on others. Zero: never without an order.</summary>
    public TimeSpan ReplaceAfter { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Replicas that may be on their way to, or from, one node at once.</summary>
    public int MovesPerNode { get; init; } = 8;

    /// <summary>An order to the cluster that nobody could take by then is refused.</summary>
    public TimeSpan OrderTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>A third of the election timeout: the beat of the links between nodes.</summary>
    public TimeSpan LinkHeartbeat { get; init; } = TimeSpan.FromMilliseconds(250);
}
