using Cluster.Actors.Peers;
using Cluster.Shards.Clocks;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Wire;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Scale;

/// <summary>
/// Replaces <see cref="PeerLink"/>. It sends the same frames at the same occasions, around the product's parking and clocks. It has no
/// flow control, and its hello needs no retry: of two nodes, the later one greets the earlier.
/// </summary>
internal sealed class LinkModel : IDisposable
{
    private const long ReadingMicros = 200_000;

    /// <summary>Messages of this time share a frame.</summary>
    private const long TurnMicros = 20;

    private readonly MeteredNetwork _network;
    private readonly ScaleNode _node;
    private readonly ScaleNode _peer;
    private readonly NodePair _pair;
    private readonly WireWriter _out = new(capacity: 256);
    private readonly List<VouchChange> _vouched = [];
    private readonly List<int> _doubtful = [];
    private int _items;
    private long _readingDueAt;
    private long _unconfirmedBytes;
    private bool _isUp;
    private bool _isQuiet = true;

    public LinkModel(MeteredNetwork network, ScaleNode node, ScaleNode peer)
    {
        (_network, _node, _peer) = (network, node, peer);
        _pair = node.Parking.Open(peer.Id, () => node.Machine.After(TurnMicros, SendHeartbeat));
        BeginFrame();
        node.Machine.Every(ScaleWorld.Membership.LinkHeartbeat, Tick);
        network.Send(node, peer, new Hello(
            PeerProtocolVersion.Current, SimulatedWorld.FirstLineage.ClusterId, 0, node.Id, node.Entry.Name, node.ProcessId, peer.Id, 1,
            Levels: FeatureRange.OfThisBuild));
    }

    private long Now => _node.Machine.Now;

    public void Send(int shard, IShardMessage message)
    {
        if (!_isUp)
            return;
        if (_items == 0)
            _node.Machine.After(TurnMicros, SendItems);
        int at = BeginItem(shard);
        EndItem(at, PeerItem.Write(message, _out));
    }

    public void Receive(object message)
    {
        if (message is PeerFrame frame)
        {
            Receive(frame.Bytes);
            return;
        }

        if (message is Hello)
            _network.Send(_node, _peer, new HelloAccepted(_node.Id, _node.ProcessId, 1, Levels: FeatureRange.OfThisBuild));
        if (_isUp)
            return;
        _isUp = true;
        _pair.Reset(Now);
        _node.Publish(new PeerUp(_peer.Id, _peer.ProcessId));
        SendFrame();
    }

    public void Dispose() => _out.Dispose();

    private void Tick()
    {
        _doubtful.Clear();
        _pair.Doubtful(Now, 2 * (long)ScaleWorld.Membership.LinkHeartbeat.TotalMicroseconds, _doubtful);
        foreach (int shard in _doubtful)
            _node.ShardOf(shard).Post(ShardDoubted.Instance);
        if (!_isUp)
            return;
        if (_pair.Speaks)
            SendHeartbeat();
        else if (_isQuiet)
            SendFrame();
        else
            _isQuiet = true;
    }

    private void SendItems()
    {
        if (_items > 0)
            SendFrame();
    }

    private void SendHeartbeat()
    {
        if (!_isUp)
            return;
        int at = BeginItem(0);
        _pair.Write(_node.ProcessId, Now).WriteTo(_out);
        EndItem(at, PeerItemKind.NodeHeartbeat);
        SendFrame();
    }

    private void SendFrame()
    {
        var clocks = _node.Clocks;
        if (Now >= _readingDueAt)
        {
            _readingDueAt = Now + ReadingMicros;
            int at = BeginItem(0);
            clocks.ReadingFor(_peer.Id).WriteTo(_out);
            EndItem(at, PeerItemKind.ClockReading);
        }

        byte[] frame = _out.ToArray();
        new PeerFrameHeader(0, 0, 0, 0, clocks.Hybrid.Next(), 0, _items).WriteTo(frame);
        _network.Send(_node, _peer, new PeerFrame(frame), frame.Length);
        (_isQuiet, _unconfirmedBytes) = (false, 0);
        BeginFrame();
    }

    private void BeginFrame()
    {
        _out.Clear();
        _out.Advance(PeerFrame.HeaderBytes);
        _items = 0;
    }

    private int BeginItem(int shard)
    {
        _out.U8(0);
        _out.I32(shard);
        _out.I32(0);
        return _out.Length;
    }

    private void EndItem(int body, PeerItemKind kind)
    {
        _out.PatchU8(body - PeerFrame.ItemHeaderBytes, (byte)kind);
        _out.PatchI32(body - sizeof(int), _out.Length - body);
        _items++;
    }

    private void Receive(byte[] frame)
    {
        var from = new WireReader(frame);
        var header = PeerFrameHeader.Read(ref from);
        _node.Clocks.Hybrid.Observe(header.Hlc);
        for (int i = 0; i < header.Items; i++)
            Receive((PeerItemKind)from.U8(), from.I32(), from.Bytes());
        _unconfirmedBytes += frame.Length;
        if (_unconfirmedBytes >= LinkWindow.ConfirmBytes || _readingDueAt == 0)
            SendFrame();
    }

    private void Receive(PeerItemKind kind, int shard, ReadOnlyMemory<byte> body)
    {
        if (kind == PeerItemKind.ClockReading)
        {
            var reading = ClockReading.Read(body);
            _node.Clocks.Heard(_peer.Id, reading);
            if (reading.Flags.HasFlag(ClockFlags.WantsAnswer))
                _readingDueAt = 0;
        }
        else if (kind == PeerItemKind.NodeHeartbeat)
        {
            _vouched.Clear();
            if (!_pair.Take(NodeHeartbeat.Read(body), Now, _vouched))
                return;
            foreach (var (vouched, term) in _vouched)
                _node.ShardOf(vouched).Post(new ShardVouched(_peer.Id, term, Now));
        }
        else if (shard < _node.Directory.Shards)
        {
            if (kind != PeerItemKind.ReplicaStatus)
                _node.Parking.Disturb(shard);
            _node.ShardOf(shard).Post(new ShardInbound(_peer.Id, PeerItem.Read(kind, body)));
        }
    }
}
