using Akka.Actor;
using Cluster.Actors.Peers.Security;
using Cluster.Replication;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.PubSub;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Wire;
using Cluster.Storage.Time;

namespace Cluster.Actors.Peers;

/// <summary>
/// The outgoing stream of a link. It packs the queued messages into frames, and keeps only a window of them in flight. What is not sent yet
/// can still be passed by a heartbeat, which it could not in the socket's buffer.
/// </summary>
internal sealed class LinkSender(
    PeerSettings settings, LinkPort port, LinkStatus status, NodeParking parked, HybridClock clock, LinkClocks readings, LinkSeals seals,
    IActorRef self) : IDisposable
{
    /// <summary>A snapshot chunk is sent at least once in this many turns, so snapshots never starve.</summary>
    private const int TurnsPerSnapshot = 32;

    /// <summary>While records or commands wait, published messages get a fifth of the link.</summary>
    private const int OthersPerBrokerByte = 4;

    private readonly WireWriter _out = new(settings.FrameBytesTarget * 2);
    private readonly LargeItems _large = new();

    /// <summary>The stream offsets at which unacknowledged parts end, oldest first.</summary>
    private readonly Queue<long> _pieces = new();

    private int _outItems;
    private long _outStream;
    private long _outSent;
    private long _outConfirmed;

    /// <summary>Bytes of other messages since the last piece.</summary>
    private int _sincePiece;

    private int _turnsWithoutSnapshot;

    /// <summary>The position in the link's stream from which the broker's next item goes before records and commands.</summary>
    private long _brokerTurnAt;

    /// <summary>Null while the link is down.</summary>
    public IActorRef? Remote { get; set; }

    public PeerBroker Broker { get; set; } = null!;

    public LinkWindow Window { get; set; } = new(settings);

    /// <summary>How far the peer's stream has arrived. Each frame tells the peer, which opens its window.</summary>
    public (long Stream, long Bytes) Received { get; set; }

    /// <summary>Bytes that have arrived since the last frame left.</summary>
    public long UnconfirmedBytes { get; set; }

    /// <summary>No frame has left since it was last set.</summary>
    public bool IsQuiet { get; set; } = true;

    /// <summary>Urgent messages are small and bounded by the shard count, so an extra eighth of the window is enough.</summary>
    private bool UrgentWindowIsOpen => _outSent - _outConfirmed < settings.InFlightBytesMax + settings.InFlightBytesMax / 8;

    private long InFlightBytes => _outSent + _out.Length - PeerFrame.HeaderBytes - _outConfirmed;

    private bool WindowIsOpen => InFlightBytes < Window.Bytes;

    /// <summary>
    /// Parts of large messages have their own window inside the main one. They delay small messages little and never starve.
    /// </summary>
    private bool LargeWindowIsOpen => _pieces.Count * PeerItem.PartBytesMax < settings.LargeInFlightBytesMax + Window.PathBytes;

    /// <summary>A large message gets half of the link, plus whatever small messages leave unused.</summary>
    private bool IsLargeTurn => !_large.IsEmpty && LargeWindowIsOpen && (_sincePiece >= PeerItem.PartBytesMax || !port.HasBulk);

    private bool SnapshotWindowIsOpen => _outSent - _outConfirmed < settings.SnapshotInFlightBytesMax + Window.PathBytes;

    private bool IsBrokerTurn => _outSent + _out.Length >= _brokerTurnAt || !(port.HasBulk || IsLargeTurn);

    public void Open()
    {
        _outStream = Random.Shared.NextInt64(1, long.MaxValue);
        _outSent = 0;
        _outConfirmed = 0;
        _brokerTurnAt = 0;
        Window.Reset();
        _outItems = 0;
        _large.DropAll(port);
        _pieces.Clear();
        BeginFrame();
    }

    public void DropUnsent()
    {
        port.Rearm();
        port.DropAll();
        _large.DropAll(port);
    }

    /// <summary>Sends queued messages as far as the window allows. The rest follows when the peer acknowledges.</summary>
    public void Pump()
    {
        port.Rearm();
        if (Remote is null)
        {
            port.DropAll();
            return;
        }

        long sentBefore = _outSent;
        while (true)
        {
            if (UrgentWindowIsOpen && port.TryTakeUrgent(out int shard, out var message))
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
            else if (port.TryTakeBulk(out shard, out message, out int bytes))
            {
                AppendBulk(shard, message, bytes);
                _turnsWithoutSnapshot++;
            }
            else if (!TryAppendSnapshot())
            {
                break;
            }

            if (_out.Length >= settings.FrameBytesTarget) SendFrame();
        }

        if (_outItems > 0) SendFrame();
        if (_outSent > sentBefore && InFlightBytes > LinkWindow.ConfirmBytes) Window.Sent(_outSent, _outConfirmed, parked.Now);
    }

    public void SendFrame()
    {
        if (readings.TakeReading() is { } reading)
        {
            int start = BeginItem(PeerItemKind.ClockReading, shard: 0);
            reading.WriteTo(_out);
            EndItem(start);
        }

        int length = _out.Length + (seals.Newest is null ? 0 : FrameSeal.TrailerBytes);
        _outSent += length;
        var frame = GC.AllocateUninitializedArray<byte>(length);
        _out.Written.CopyTo(frame);
        new PeerFrameHeader(_outStream, _outSent, Received.Stream, Received.Bytes, clock.Next(), clock.MachineWall, _outItems)
            .WriteTo(frame);
        if (seals.Newest is { } seal)
        {
            frame[0] = PeerFrame.SealedFormatVersion;
            seal.Seal(frame);
        }

        Remote!.Tell(new PeerFrame(frame), self);
        status.Sent(frame.Length);
        IsQuiet = false;
        UnconfirmedBytes = 0;
        BeginFrame();
    }

    public void Confirmed(long stream, long bytes)
    {
        if (stream != _outStream) return;
        _outConfirmed = Math.Max(_outConfirmed, Math.Min(bytes, _outSent));
        Window.Confirmed(_outConfirmed, parked.Now);
        while (_pieces.TryPeek(out long end) && end <= _outConfirmed) _pieces.Dequeue();
    }

    public void AppendHeartbeat(NodeHeartbeat heartbeat)
    {
        int start = BeginItem(PeerItemKind.NodeHeartbeat, shard: 0);
        heartbeat.WriteTo(_out);
        EndItem(start);
    }

    /// <summary>Adds a message to the next frame, whatever the window. For answers, whose number the peer's own window bounds.</summary>
    public void Append(int shard, IShardMessage message)
    {
        int kindAt = _out.Length, start = BeginItem(default, shard);
        _out.PatchU8(kindAt, (byte)PeerItem.Write(message, _out));
        EndItem(start);
    }

    public void Dispose()
    {
        _large.DropAll(port);
        _out.Dispose();
    }

    private bool TryAppendSnapshot()
    {
        if (!SnapshotWindowIsOpen || _large.HasSnapshot || !port.TryTakeSnapshot(out int shard, out var message, out int bytes))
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
        if (_large.Takes(shard, message, Window.WholeBytesMax))
        {
            port.Keep(bytes);
            _large.Add(shard, message, bytes);
            return;
        }

        _sincePiece += bytes;
        AppendAndRelease(shard, message);
    }

    private void AppendLargePiece()
    {
        _sincePiece = 0;
        if (_large.Next(out int shard) is not { } item)
        {
            var small = _large.TakeSmall(out int waited);
            port.Done(waited);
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
        port.Done(_large.EndPiece());
    }

    /// <summary>So an invalidation is not overtaken by the reply to its write.</summary>
    private void AppendBrokerItemsBeforeReply()
    {
        while (InFlightBytes < settings.InFlightBytesMax && TryAppendBrokerItem(BrokerTurn.BeforeReply))
            if (_out.Length >= settings.FrameBytesTarget / 2) SendFrame();
    }

    private bool TryAppendBrokerItem(BrokerTurn turn)
    {
        int itemAt = _out.Length, start = BeginItem(PeerItemKind.BrokerStream, shard: 0);
        bool isWritten = Broker.TryWrite(_out, turn);
        // An idle broker is asked again after a part's worth of other bytes, and not for every message.
        if (turn == BrokerTurn.Entries)
            _brokerTurnAt = _outSent + _out.Length + (isWritten ? OthersPerBrokerByte * (_out.Length - start) : PeerItem.PartBytesMax);
        if (!isWritten)
        {
            _out.Truncate(itemAt);
            return false;
        }

        EndItem(start);
        return true;
    }

    /// <summary>Returns where the item's body starts.</summary>
    private int BeginItem(PeerItemKind kind, int shard)
    {
        _out.U8((byte)kind);
        _out.I32(shard);
        _out.PlaceI32();
        return _out.Length;
    }

    private void EndItem(int start)
    {
        _out.PatchI32(start - sizeof(int), _out.Length - start);
        _outItems++;
    }

    private void BeginFrame()
    {
        _out.Clear();
        _outItems = 0;
        _out.GetSpan(PeerFrame.HeaderBytes);
        _out.Advance(PeerFrame.HeaderBytes);
    }
}
