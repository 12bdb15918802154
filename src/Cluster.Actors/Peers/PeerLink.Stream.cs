using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Peers.Requests;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Shards;
using Cluster.Actors.Wire;
using Cluster.Shards.PubSub;

namespace Cluster.Actors.Peers;

/// <summary>The two streams of a link: packing queued messages into frames, and unpacking received frames.</summary>
public sealed partial class PeerLink
{
    private readonly WireWriter _out;
    private int _outItems;
    private long _outStream;
    private long _outSent;
    private long _outConfirmed;
    private LinkWindow _window;
    private bool _quietSinceTick = true;

    private readonly LargeItems _large = new();

    /// <summary>The stream offsets at which unacknowledged parts end, oldest first.</summary>
    private readonly Queue<long> _pieces = new();

    /// <summary>Bytes of other messages since the last piece.</summary>
    private int _sincePiece;

    private int _turnsWithoutSnapshot;

    private long _unconfirmedBytes;
    private long _inStream;
    private long _inBytes;

    private readonly ItemReassembler _gathered = new();

    private void OpenStream()
    {
        _outStream = Random.Shared.NextInt64(1, long.MaxValue);
        _outSent = 0;
        _outConfirmed = 0;
        _brokerTurnAt = 0;
        _window.Reset();
        _outItems = 0;
        _large.DropAll(_port);
        _pieces.Clear();
        _pair.Reset(_peers.Parked.Now);
        BeginFrame();
    }

    private void DropUnsent()
    {
        _port.Rearm();
        _port.DropAll();
        _large.DropAll(_port);
    }

    /// <summary>Urgent messages are small and bounded by the shard count, so an extra eighth of the window is enough.</summary>
    private bool UrgentWindowIsOpen => _outSent - _outConfirmed < _settings.InFlightBytesMax + _settings.InFlightBytesMax / 8;

    /// <summary>A snapshot chunk is sent at least once in this many turns, so snapshots never starve.</summary>
    private const int TurnsPerSnapshot = 32;

    private long InFlightBytes => _outSent + _out.Length - PeerFrame.HeaderBytes - _outConfirmed;

    private bool WindowIsOpen => InFlightBytes < _window.Bytes;

    /// <summary>
    /// Parts of large messages have their own window inside the main one. They delay small messages little and never starve.
    /// </summary>
    private bool LargeWindowIsOpen => _pieces.Count * PeerItem.PartBytesMax < _settings.LargeInFlightBytesMax + _window.PathBytes;

    /// <summary>A large message gets half of the link, plus whatever small messages leave unused.</summary>
    private bool IsLargeTurn => !_large.IsEmpty && LargeWindowIsOpen && (_sincePiece >= PeerItem.PartBytesMax || !_port.HasBulk);

    private bool SnapshotWindowIsOpen => _outSent - _outConfirmed < _settings.SnapshotInFlightBytesMax + _window.PathBytes;

    /// <summary>Sends queued messages as far as the window allows. The rest follows when the peer acknowledges.</summary>
    private void Pump()
    {
        _port.Rearm();
        if (_remote is null)
        {
            _port.DropAll();
            return;
        }

        long sentBefore = _outSent;
        while (true)
        {
            if (UrgentWindowIsOpen && _port.TryTakeUrgent(out int shard, out var message))
            {
                AppendAndRelease(shard, message);
            }
            else if (!WindowIsOpen)
            {
                TryAppendBrokerItem(BrokerTurn.Acknowledgement);
                break;
            }
            else if (_turnsWithoutSnapshot >= TurnsPerSnapshot && TryAppendSnapshot())
            {
            }
            else if (IsBrokerTurn && TryAppendBrokerItem(BrokerTurn.Entries))
            {
                _turnsWithoutSnapshot++;
            }
            else if (IsLargeTurn)
            {
                AppendLargePiece();
                _turnsWithoutSnapshot++;
            }
            else if (_port.TryTakeBulk(out shard, out message, out int bytes))
            {
                AppendBulk(shard, message, bytes);
                _turnsWithoutSnapshot++;
            }
            else if (!TryAppendSnapshot())
            {
                break;
            }

            if (_out.Length >= _settings.FrameBytesTarget) SendFrame();
        }

        if (_outItems > 0) SendFrame();
        if (_outSent > sentBefore && InFlightBytes > LinkWindow.ConfirmBytes) _window.Sent(_outSent, _outConfirmed, _peers.Parked.Now);
    }

    private bool TryAppendSnapshot()
    {
        if (!SnapshotWindowIsOpen || _large.HasSnapshot || !_port.TryTakeSnapshot(out int shard, out var message, out int bytes))
            return false;
        _turnsWithoutSnapshot = 0;
        AppendBulk(shard, message, bytes);
        return true;
    }

    private void AppendAndRelease(int shard, IShardMessage message)
    {
        try
        {
            // The reply may have been queued after this turn began.
            if (message is ForwardReply) AppendBrokerItemsBeforeReply();
            Append(shard, message);
        }
        finally
        {
            message.Release();
        }
    }

    private void AppendBulk(int shard, IShardMessage message, int bytes)
    {
        if (_large.Takes(shard, message, _window.WholeBytesMax))
        {
            _port.Keep(bytes);
            _large.Add(shard, message, bytes);
            return;
        }

        _sincePiece += bytes;
        AppendAndRelease(shard, message);
    }

    private void Append(int shard, IShardMessage message)
    {
        int kindAt = _out.Length;
        _out.U8(0);
        _out.I32(shard);
        int lengthAt = _out.PlaceI32();
        int start = _out.Length;
        var kind = PeerItem.Write(message, _out);
        _out.PatchU8(kindAt, (byte)kind);
        _out.PatchI32(lengthAt, _out.Length - start);
        _outItems++;
    }

    private void AppendLargePiece()
    {
        _sincePiece = 0;
        if (_large.Next(out int shard) is not { } item)
        {
            var small = _large.TakeSmall(out int waited);
            _port.Done(waited);
            AppendAndRelease(shard, small);
            return;
        }

        if (item is { Kind: PeerItemKind.ForwardReply, Sent: 0 }) AppendBrokerItemsBeforeReply();
        int offset = item.Sent;
        int piece = Math.Min(PeerItem.PartBytesMax, item.Length - offset);
        _out.U8((byte)PeerItemKind.Part);
        _out.I32(shard);
        _out.I32(PeerItem.PartHeaderBytes + piece);
        _out.U8((byte)item.Kind);
        _out.I32(item.Length);
        _out.I32(offset);
        item.Take(_out.GetSpan(piece)[..piece]);
        _out.Advance(piece);
        _outItems++;
        _pieces.Enqueue(_outSent + _out.Length);
        _port.Done(_large.EndPiece());
    }

    private void BeginFrame()
    {
        _out.Clear();
        _outItems = 0;
        _out.GetSpan(PeerFrame.HeaderBytes);
        _out.Advance(PeerFrame.HeaderBytes);
    }

    private void SendFrame()
    {
        AppendReadingIfDue();
        int length = _out.Length + (_seal is null ? 0 : FrameSeal.TrailerBytes);
        _outSent += length;
        var frame = GC.AllocateUninitializedArray<byte>(length);
        _out.Written.CopyTo(frame);
        new PeerFrameHeader(_outStream, _outSent, _inStream, _inBytes, _clocks.Hybrid.Next(), _clocks.Hybrid.MachineWall, _outItems)
            .WriteTo(frame);
        if (_seal is not null)
        {
            frame[0] = PeerFrame.SealedFormatVersion;
            _seal.Seal(frame);
        }

        _remote!.Tell(new PeerFrame(frame), Self);
        _status.Sent(frame.Length);
        _quietSinceTick = false;
        _unconfirmedBytes = 0;
        BeginFrame();
    }

    private void OnFrame(PeerFrame frame)
    {
        // Drop frames from an abandoned link or an earlier process of the peer.
        if (_remote is null || !Sender.Equals(_remote)) return;
        int length = Unseal(frame);
        if (length == 0) return;
        _heardAt = Environment.TickCount64;
        if (_broken)
        {
            _closed = _broken = false;
            _status.Process = _remoteProcess;
            ReachBroker();
            Context.System.EventStream.Publish(new PeerUp(_address.Node, _remoteProcess));
        }

        var reader = new WireReader(frame.Bytes.AsMemory(0, length));
        try
        {
            var header = PeerFrameHeader.Read(ref reader);
            OnHeaderClocks(header);
            _status.Received(frame.Bytes.Length, _peers.Parked.Now);
            if (header.Stream != _inStream || header.SentBytes != _inBytes + frame.Bytes.Length) _gathered.Clear();
            _inStream = header.Stream;
            _inBytes = header.SentBytes;
            for (int i = 0; i < header.Items; i++) OnItem(ref reader);
            reader.End();
            if (header.EchoStream == _outStream) Confirmed(header.EchoBytes);
        }
        catch (WireFormatException damaged)
        {
            _log.Error("dropped the rest of a frame from {Node}: {Cause}", _address.Name, damaged.Message);
        }

        // Confirm without waiting for the heartbeat when the peer may be filling its window.
        _unconfirmedBytes += frame.Bytes.Length;
        if (!_port.IsWakePending) Pump();
        if (_unconfirmedBytes >= LinkWindow.ConfirmBytes || IsAskedForReading) SendFrame();
    }

    private void Confirmed(long bytes)
    {
        _outConfirmed = Math.Max(_outConfirmed, Math.Min(bytes, _outSent));
        _window.Confirmed(_outConfirmed, _peers.Parked.Now);
        while (_pieces.TryPeek(out long end) && end <= _outConfirmed) _pieces.Dequeue();
    }

    private void OnItem(ref WireReader reader)
    {
        var kind = (PeerItemKind)reader.U8();
        int shard = reader.I32();
        var body = reader.Bytes();
        if (kind == PeerItemKind.NodeHeartbeat)
        {
            OnNodeHeartbeat(body);
            return;
        }

        if (kind == PeerItemKind.ClockReading)
        {
            OnReading(body);
            return;
        }

        if (kind == PeerItemKind.BrokerStream)
        {
            _peerBroker.Receive(body);
            return;
        }

        if (kind == PeerItemKind.Part)
        {
            if (_gathered.Add(shard, body, out kind) is { IsEmpty: false } whole) Deliver(shard, kind, whole);
            return;
        }

        if (kind == PeerItemKind.StreamPiece) _status.Requests.Receive(StreamPiece.Read(body));
        else Deliver(shard, kind, body);
    }

    private void Deliver(int shard, PeerItemKind kind, ReadOnlyMemory<byte> body)
    {
        var target = _peers.ShardActor(shard);
        if (target is null) return;
        // A status report needs no action from the shard, so it stays parked.
        if (kind != PeerItemKind.ReplicaStatus) _peers.Parked.Disturb(shard);
        target.Tell(new ShardInbound(_address.Node, PeerItem.Read(kind, body)), Self);
    }
}
