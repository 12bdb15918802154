using System.Collections.Concurrent;
using Akka.Actor;
using Cluster.Actors.Shards;
using Cluster.Replication;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Contracts;
using Cluster.Shards.PubSub;
using Cluster.Shards.Replica.Parking;

namespace Cluster.Actors.Peers;

/// <summary>Connects the shards and links of one ActorSystem: shards send to nodes, and links deliver to shards. Thread-safe.</summary>
internal sealed class NodePeers(TimeProvider time, LinkDirectory links) : IShardPeers
{
    private readonly ConcurrentDictionary<Guid, LinkPort> _links = new();
    private readonly ConcurrentDictionary<int, IActorRef> _shards = new();

    public NodePeers()
        : this(TimeProvider.System, new LinkDirectory())
    {
    }

    public IShardParking Parking => Parked;

    public LinkDirectory Links { get; } = links;

    /// <summary>Set before the first link starts.</summary>
    public Broker Broker { get; set; } = new();

    /// <summary>Has the rounds of reads, and the terms that answer them. Set before the first link starts.</summary>
    internal ShardRouter? Router { get; set; }

    internal TimeProvider Time { get; } = time;

    internal NodeParking Parked { get; } = new(time);

    /// <summary>The gate's last peer list, kept here to survive a restart of the gate.</summary>
    internal PeersChanged? Known { get; set; }

    public void Send(Guid to, int shard, IShardMessage message)
    {
        if (_links.TryGetValue(to, out var port)) port.Put(shard, message);
        else message.Release();
    }

    /// <summary>Delivers the shard's incoming messages to this actor as <see cref="ShardInbound"/>.</summary>
    public void Register(int shard, IActorRef actor) => _shards[shard] = actor;

    internal void Unregister(int shard) => _shards.TryRemove(shard, out _);

    internal IActorRef? ShardActor(int shard) => _shards.GetValueOrDefault(shard);

    internal void Open(Guid node, LinkPort port) => _links[node] = port;

    internal void Close(Guid node, LinkPort port)
    {
        _links.TryRemove(new KeyValuePair<Guid, LinkPort>(node, port));
        port.DropAll();
    }
}
