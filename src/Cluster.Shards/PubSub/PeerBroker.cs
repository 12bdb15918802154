using Cluster.Platform.Memory;
using Cluster.Shards.Wire;

namespace Cluster.Shards.PubSub;

/// <summary>What the link has room for. A due acknowledgement is sent in every turn.</summary>
internal enum BrokerTurn
{
    Acknowledgement,
    BeforeReply,
    Entries,
}

/// <summary>
/// Another node's broker as this node sees it: its subscriptions, and a stream of entries in each direction
/// (docs/design/publish-subscribe.md). The link to that node calls the public members, and the broker the others. Both hold its lock.
/// A stream begins with the sender's whole state. So any doubt is resolved by starting a new stream.
/// </summary>
internal sealed partial class PeerBroker(Broker broker, Guid node)
{
    /// <summary>Above this backlog, publishers wait for the peer.</summary>
    private const long CongestedBytes = 4L << 20;

    /// <summary>Above this backlog, the stream is given up with its messages.</summary>
    private static long BacklogBytesMax => Math.Min(256L << 20, MemoryBudget.OfProcess.Plan.WorkBytesMin / 2);

    private static long UnreachableBacklogBytesMax => MemoryBudget.Scale(32L << 20);

    /// <summary>Messages are kept for an unreachable peer for this many heartbeats: 30 s by default.</summary>
    private const int UnreachableTicksMax = 120;

    private readonly Queue<(long Offset, TaskCompletionSource Done)> _waiting = new();

    /// <summary>Null while nothing is kept for the peer.</summary>
    private OutgoingStream? _out;

    private long _stateBytes;
    private long _acknowledgedAtTick = -1;
    private int _unreachableTicks;
    private bool _isLinked;
    private bool _isAckDue;

    /// <summary>The peer may have changed keys without knowing of this node's caches, until it acknowledges this offset.</summary>
    private long _doubtUntil = long.MaxValue;

    internal Guid Node => node;

    internal Action WakeLink { get; set; } = static () => { };

    /// <summary>A new peer counts as reachable until its link's first heartbeat.</summary>
    internal bool IsReachable { get; private set; } = true;

    internal bool IsCongested => IsReachable && _out?.Backlog > CongestedBytes;

    /// <summary>Reports a completed handshake, or a frame after a silence.</summary>
    public void Reached()
    {
        lock (broker.Lock)
        {
            bool wasReachable = IsReachable;
            IsReachable = _isLinked = _isAckDue = true;
            _unreachableTicks = 0;
            if (_out is null) Restart();
            else if (!wasReachable) SendBarrier();
            _out!.Rewind();
        }

        WakeLink();
    }

    /// <summary>Reports a broken link, or a peer whose build has no broker.</summary>
    public void Lost()
    {
        lock (broker.Lock)
        {
            if (IsReachable && _isLinked) broker.KeyListener?.AllChanged(isFlush: false);
            IsReachable = _isLinked = false;
            ReleaseWaiting(long.MaxValue);
        }
    }

    /// <summary>Once per heartbeat of the link. Bytes that stay unacknowledged from one tick to the next are sent again.</summary>
    public void Tick()
    {
        lock (broker.Lock)
        {
            if (!_isLinked) Lost();
            if (_out is null) return;
            if (!IsReachable)
            {
                if (++_unreachableTicks > UnreachableTicksMax) _out = null;
                return;
            }

            if (_out.Acknowledged == _acknowledgedAtTick) _out.Rewind();
            _acknowledgedAtTick = _out.Backlog > 0 ? _out.Acknowledged : -1;
            if (_out.MaySend) WakeLink();
        }
    }

    /// <summary>Writes the body of the next item. Returns false if there is nothing to send.</summary>
    public bool TryWrite(WireWriter to, BrokerTurn turn = BrokerTurn.Entries)
    {
        lock (broker.Lock)
        {
            if (!_isLinked || _out is null) return false;
            bool hasEntries = _out.MaySend && (turn == BrokerTurn.Entries || (turn == BrokerTurn.BeforeReply && _out.PrecedesReplies));
            if (!hasEntries && !_isAckDue) return false;
            _isAckDue = false;
            to.I64(_inId);
            to.I64(_inOffset);
            to.I64(_out.Id);
            to.I64(_out.Sent);
            if (hasEntries) to.Raw(_out.Take());
            return true;
        }
    }

    internal void Send(EntryKind kind, ReadOnlySpan<byte> fields = default, ReadOnlySpan<byte> name = default,
        ReadOnlySpan<byte> rest = default)
    {
        if (_out?.Backlog - _stateBytes > (IsReachable ? BacklogBytesMax : UnreachableBacklogBytesMax))
        {
            if (IsReachable) Restart();
            else _out = null;
        }

        _out?.Append(kind, fields, name, rest);
        if (_isLinked) WakeLink();
    }

    /// <summary>Completes when the peer has handled everything sent so far, or is lost. Null if there is nothing to wait for.</summary>
    internal Task? Confirmation()
    {
        if (!IsReachable || _out is not { Backlog: > 0 }) return null;
        var done = new TaskCompletionSource();
        _waiting.Enqueue((_out.End, done));
        return done.Task;
    }

    internal void Restart()
    {
        _out = new OutgoingStream();
        broker.WriteState(_out);
        SendBarrier();
        _stateBytes = _out.End;
        _acknowledgedAtTick = -1;
        for (int i = _waiting.Count; i > 0; i--) _waiting.Enqueue((_out.End, _waiting.Dequeue().Done));
    }

    private void SendBarrier()
    {
        _out!.Append(EntryKind.StateEnd);
        _doubtUntil = _out.End;
    }

    private void OnAcknowledged(long id, long offset)
    {
        if (_out is null) return;
        if (id != _out.Id) offset = 0;
        if (offset < _out.Acknowledged)
        {
            // The peer has restarted and forgotten this stream.
            Restart();
            return;
        }

        if (offset > _out.End) throw new WireFormatException($"offset {offset} is acknowledged in a stream of {_out.End} bytes");
        _out.Acknowledge(offset);
        if (offset >= _doubtUntil)
        {
            _doubtUntil = long.MaxValue;
            broker.KeyListener?.AllChanged(isFlush: false);
        }

        ReleaseWaiting(offset);
    }

    private void ReleaseWaiting(long offset)
    {
        while (_waiting.TryPeek(out var first) && first.Offset <= offset) _waiting.Dequeue().Done.SetResult();
    }
}
