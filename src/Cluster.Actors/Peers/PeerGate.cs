using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Membership;
using Cluster.Shards.Clocks;
using Cluster.Shards.Topology.Bootstrap;

namespace Cluster.Actors.Peers;

/// <summary>
/// The entry point for other nodes (/user/node/peers). It validates hellos and keeps one <see cref="PeerLink"/> per node of the topology.
/// After a restart it reopens the links.
/// </summary>
internal sealed class PeerGate : UntypedActor
{
    public const string Name = "peers";

    private const int RefusedMax = 256;

    private readonly PeerSettings _settings;
    private readonly NodePeers _peers;
    private readonly NodeClocks _clocks;
    private readonly Dictionary<Guid, (PeerAddress Address, IActorRef Link)> _links = [];
    private readonly Dictionary<Guid, string> _refused = [];
    private readonly ILoggingAdapter _log = Context.GetLogger();

    public PeerGate(PeerSettings settings, NodePeers peers, NodeClocks clocks)
    {
        _settings = settings;
        _peers = peers;
        _clocks = clocks;
    }

    public static Props Props(PeerSettings settings, NodePeers peers, NodeClocks clocks) =>
        Akka.Actor.Props.Create(() => new PeerGate(settings, peers, clocks));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case PeersChanged changed: OnPeersChanged(changed); break;
            case Hello hello: OnHello(hello); break;
            default: Unhandled(message); break;
        }
    }

    protected override void PreStart()
    {
        if (_peers.Known is { } known) OnPeersChanged(known);
    }

    private void OnPeersChanged(PeersChanged message)
    {
        _peers.Known = message;
        _peers.Broker.KeepPeers(message.Peers.Select(address => address.Node));
        var gone = new HashSet<Guid>(_links.Keys);
        foreach (var address in message.Peers)
        {
            if (address.Node == _settings.Node) continue;
            gone.Remove(address.Node);
            if (!_links.TryGetValue(address.Node, out var known))
            {
                var link = Context.ActorOf(PeerLink.Props(_settings, address, _peers, _clocks), $"link-{address.Node:N}");
                _links.Add(address.Node, (address, link));
            }
            else
            {
                // Sent even if unchanged: a new topology is a reason to retry a rejected link.
                _links[address.Node] = (address, known.Link);
                known.Link.Tell(address);
            }
        }

        foreach (var node in gone)
        {
            Context.Stop(_links[node].Link);
            _links.Remove(node);
        }
    }

    private void OnHello(Hello hello)
    {
        var (reason, text) = Check(hello);
        if (reason is null)
        {
            _links[hello.FromNode].Link.Forward(hello);
            return;
        }

        if (reason != HelloRefusal.Unknown && IsNews(hello.FromNode, text))
            _log.Warning("rejected a link from {Node} ({NodeId}): {Cause}", hello.FromName, hello.FromNode, text);
        Sender.Tell(new HelloRefused(reason.Value, text, hello.Attempt), Self);
    }

    /// <summary>A rejected node keeps retrying, so each cause is logged once.</summary>
    private bool IsNews(Guid node, string text)
    {
        if (_refused.GetValueOrDefault(node) == text) return false;
        if (_refused.Count >= RefusedMax) _refused.Clear();
        _refused[node] = text;
        return true;
    }

    private (HelloRefusal?, string) Check(Hello hello)
    {
        if (hello.Version != PeerProtocolVersion.Current)
            return (HelloRefusal.Version, $"{_settings.NodeName} speaks peer protocol {PeerProtocolVersion.Current}, not {hello.Version}: "
                + $"run the same version on both");
        if ((hello.Nonce != Guid.Empty) != _settings.Secrets.AreNeeded)
            return (HelloRefusal.Secret, $"{(_settings.Secrets.AreNeeded ? hello.FromName : _settings.NodeName)} has no shared secret, "
                + $"the other node has one: set the same cluster.secret on both");
        switch (_settings.Lineage.Judge(hello.Lineage))
        {
            case LineageRelation.OtherCluster:
                return (HelloRefusal.Cluster, $"{_settings.NodeName} belongs to cluster {_settings.Lineage.ClusterId}, "
                    + $"not {hello.ClusterId}: check addresses and data folders");
            case LineageRelation.GivenUp or LineageRelation.Superseded:
                return (HelloRefusal.Generation, $"{_settings.NodeName} is in recovery generation {_settings.Lineage.Generation}, not "
                    + $"{hello.RecoveryGeneration}: move the older side's data folder away and start it with an empty one, as a new node");
            case LineageRelation.Parted:
                return (HelloRefusal.Generation, $"{_settings.NodeName} belongs to another unsafe recovery: "
                    + "choose which side's data to keep, move the other data folder away and start that node with an empty one, "
                    + "as a new node");
        }

        if (hello.ShardCount != _settings.ShardCount && hello.ShardCount != 0 && _settings.ShardCount != 0)
            return (HelloRefusal.ShardCount, $"{_settings.NodeName} has {_settings.ShardCount} shards, not {hello.ShardCount}: "
                + "that counts the shards with which a cluster formed; check which cluster this data folder belongs to");
        if (_settings.RefusalOf(hello.FromName, hello.Levels) is { } tooOld) return (HelloRefusal.Level, tooOld);
        if (_settings.Levels.RefusalOfOlder(_settings.NodeName, hello.RequiredLevel) is { } tooOldHere)
            return (HelloRefusal.Level, tooOldHere);
        if (hello.ToNode != _settings.Node)
            return (HelloRefusal.Node, $"this address belongs to node {_settings.Node}, not {hello.ToNode}");
        return _links.TryGetValue(hello.FromNode, out var known) && !NodeAddresses.IsElsewhere(Sender, known.Address.Remote)
            ? (null, "")
            : (HelloRefusal.Unknown, $"{_settings.NodeName} does not know node {hello.FromNode} at that address (yet)");
    }
}
