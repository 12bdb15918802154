using Cluster.Actors.Peers;
using Cluster.Replication.Rounds;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Simulation.Bugs;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Nodes;

/// <summary>
/// Replaces the link actors of one actor system. Messages pass through the product's wire codec. Heartbeats drive the product's
/// parking and clock agreement. As in the product, a link joins two actor systems and ends with either of them.
/// </summary>
internal sealed class SimulatedLinks : IShardPeers
{
    private readonly SimulatedWorld _world;
    private readonly NodeProcess _process;
    private readonly long _id;
    private readonly Link[] _links;
    private readonly List<VouchChange> _vouched = [];
    private readonly List<int> _doubtful = [];

    public SimulatedLinks(SimulatedWorld world, NodeProcess process)
    {
        (_world, _process, _id) = (world, process, world.NextId());
        Parking = new NodeParking(Node.Clock);
        _links = Array.ConvertAll(world.Nodes, peer =>
            new Link(peer, Parking.Open(peer.Id, () => world.Loop.After(1, () => SendHeartbeat(_links![peer.Index])))));
    }

    public NodeParking Parking { get; }

    private SimulatedNode Node => _process.Node;

    public void Send(Guid to, int shard, IShardMessage message)
    {
        var replica = ReplicaOf(shard);
        _world.Bugs?.Sending(message);
        replica.Checker.Sends(to, message);
        var link = _links[SimulatedWorld.IndexOf(to)];
        if (message is TimeoutNow)
            _world.Faults.TimeoutNowSent(Node, link.Peer);
        if (message is ReadRounds.PendingQuestion)
            _world.Loop.After(_world.Faults.Sometimes(0.1) ? _world.Random.Around(5_000) : 5, new Queued(this, link, replica, message));
        else
            Write(link, replica, message);
    }

    public void Receive(Packet packet)
    {
        var link = _links[packet.From.Index];
        if (!IsOwnLineage(packet) || packet.Sender < link.Remote)
            return;
        if (packet.Lineage != Node.Lineage)
            _world.Fail($"node {Node.Index} of generation {Node.Lineage.Generation} accepts generation {packet.Lineage.Generation}");
        NoteContact(link, packet.Sender);
        if (packet.Receiver != _id)
            return;
        _process.Clocks.Hybrid.Observe(packet.Hybrid);
        if (packet.Body is null)
        {
            ReceiveHeartbeat(link, packet);
            return;
        }

        if (packet.Shard >= _process.Replicas.Length)
            return;
        var replica = _process.Replicas[packet.Shard];
        var message = PeerItem.Read(packet.Kind, packet.Body);
        if (message is ReadQuestion question)
        {
            var given = _process.Router.Answer(replica.Shard.Id, question);
            replica.Shard.Checker.Rounds.Answers(replica, given);
            Write(link, replica, given);
            return;
        }

        if (message is ReadAnswer answer)
        {
            replica.Shard.Checker.Rounds.AnswerArrives(packet);
            _process.Router.Receive(link.Peer.Id, replica.Shard.Id, answer);
            return;
        }

        if (packet.Kind != PeerItemKind.ReplicaStatus)
            Parking.Disturb(replica.Shard.Id);
        if (message is ForwardRequest request)
            replica.Shard.Checker.Reads.Arrives(request.Batch, packet.Source);
        replica.Post(new ShardInbound(link.Peer.Id, message));
    }

    public void Tick()
    {
        long now = Node.Clock.Now;
        foreach (var link in _links)
        {
            if (link.Peer == Node)
                continue;
            _doubtful.Clear();
            link.Pair.Doubtful(now, 2 * DrawnSettings.HeartbeatMicros, _doubtful);
            foreach (int shard in _doubtful)
                ReplicaOf(shard).Post(ShardDoubted.Instance);
            if (now - link.HeardAt > 3 * DrawnSettings.HeartbeatMicros)
                Break(link, closed: false);
            SendHeartbeat(link);
        }
    }

    /// <summary>The process has died. Some peers see the connection close, and the others time out.</summary>
    public void Close()
    {
        foreach (var peer in _world.Nodes)
        {
            if (peer.Process?.Links is { } links && !_world.Network.IsBlocked(Node, peer) && _world.Random.Chance(0.5))
                links.ClosedBy(Node);
        }
    }

    /// <summary>The next packet from that peer opens the connection again.</summary>
    public void ClosedBy(SimulatedNode peer) => Break(_links[peer.Index], closed: true);

    private SimulatedReplica ReplicaOf(int shard) => _process.Replicas[shard == ShardId.Meta ? _world.DataShards : shard];

    private void Write(Link link, SimulatedReplica replica, IShardMessage message)
    {
        if (link.Remote != 0 && !Node.Disk.HasCrashed)
        {
            var writer = _world.Network.Writer;
            writer.Clear();
            var packet = PacketTo(link);
            (packet.Shard, packet.Kind, packet.Body) = (replica.Shard.Index, PeerItem.Write(message, writer), writer.ToArray());
            packet.Source = new(_world.Loop.Now, replica.Core?.Term ?? default, replica.Core?.Incarnation ?? 0);
            packet.IsData = !LinkPort.IsUrgent(message);
            _world.Network.Send(packet);
        }

        message.Release();
    }

    private Packet PacketTo(Link link) => new(_world.Network, Node, link.Peer)
    {
        Sender = _id,
        Receiver = link.Remote,
        Hybrid = _process.Clocks.Hybrid.Next(),
    };

    private bool IsOwnLineage(Packet packet)
    {
        switch (ReferenceEquals(packet.Lineage, Node.Lineage) ? LineageRelation.Same : Node.Lineage.Judge(packet.Lineage))
        {
            case LineageRelation.Same:
                return true;
            case LineageRelation.Superseded:
                Node.Retire();
                return false;
            default:
                _world.Coverage.OldGenerationsRejected++;
                if (!_world.Network.IsBlocked(Node, packet.From))
                    _world.Loop.After(_world.Random.Between(100, 300_000), packet.From.Retire);
                return _world.Options.SeamBug == SeamBug.OldGenerationAccepted;
        }
    }

    private void NoteContact(Link link, long remote)
    {
        link.HeardAt = Node.Clock.Now;
        if (remote > link.Remote)
        {
            (link.Remote, link.Stamp, link.IsUp) = (remote, 0, false);
            link.Pair.Reset(link.HeardAt);
            SendHeartbeat(link);
        }

        if (!link.IsUp)
            _process.Publish(new PeerUp(link.Peer.Id, remote));
        link.IsUp = true;
    }

    private void Break(Link link, bool closed)
    {
        if (link.IsUp)
            _process.Publish(new PeerBroken(link.Peer.Id, closed));
        link.IsUp = false;
    }

    private void SendHeartbeat(Link link)
    {
        if (Node.Process?.Links != this || (Node.IsCurrent && !link.Peer.IsCurrent))
            return;
        var packet = PacketTo(link);
        packet.Reading = _process.Clocks.ReadingFor(link.Peer.Id);
        packet.Heartbeat = link.Remote != 0 && link.Pair.Speaks ? link.Pair.Write(_id, Node.Clock.Now) : null;
        packet.Topology = Node.Topology;
        _world.Network.Send(packet);
    }

    private void ReceiveHeartbeat(Link link, Packet packet)
    {
        _process.Clocks.Heard(link.Peer.Id, packet.Reading!);
        _world.Bugs?.Clocks.Heard(_process.Clocks, packet.Reading!);
        _process.NoteClockChanges();
        if (packet.Reading!.Flags.HasFlag(ClockFlags.WantsAnswer))
            SendHeartbeat(link);
        if (packet.Topology is { } topology && !ReferenceEquals(topology, Node.Topology))
            Node.Learn(topology);

        // Parking relies on the order of a real connection.
        if (packet.Heartbeat is not { } heartbeat || heartbeat.Stamp <= link.Stamp)
            return;
        link.Stamp = heartbeat.Stamp;
        _vouched.Clear();
        if (!link.Pair.Take(heartbeat, link.HeardAt, _vouched))
            return;
        foreach (var (shard, term) in _vouched.Where(change => change.Shard < _process.Replicas.Length))
            ReplicaOf(shard).Post(new ShardVouched(link.Peer.Id, term, link.HeardAt));
    }

    /// <summary>As in the product, reads join a question until the link writes it.</summary>
    private sealed class Queued(SimulatedLinks links, Link link, SimulatedReplica replica, IShardMessage question) : SimulationEvent
    {
        public override void Run()
        {
            if (links._process.MayRun(this) && links._process.Links == links)
                links.Write(link, replica, question);
        }
    }

    private sealed class Link(SimulatedNode peer, NodePair pair)
    {
        public SimulatedNode Peer => peer;

        public NodePair Pair => pair;

        /// <summary>The id of the peer's actor system. 0 before the first contact.</summary>
        public long Remote { get; set; }

        public long HeardAt { get; set; }

        /// <summary>Of the newest parking heartbeat received.</summary>
        public long Stamp { get; set; }

        public bool IsUp { get; set; }
    }
}
