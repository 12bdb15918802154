using System.Buffers.Binary;
using Cluster.Commands.Access;
using Cluster.Commands.Protocol;
using Cluster.Shards.Wire;

namespace Cluster.Shards.PubSub;

// The peer's stream, and the state that it has announced.
internal sealed partial class PeerBroker
{
    private const int KeptBytesMax = 1 << 20;

    /// <summary>The start of an entry whose end has not arrived.</summary>
    private readonly ByteBuffer _partial = new();

    private long _inId;
    private long _inOffset;
    private bool _hasWholeState;

    /// <summary>The number of the peer's subscribers for each topic.</summary>
    internal TopicTable<int> Subscribers { get; private set; } = new();

    /// <summary>The peer has clients that cache keys.</summary>
    internal bool IsTracking { get; private set; }

    /// <summary>If false, the peer may have subscribers that this node does not know, so it gets every message.</summary>
    internal bool AreSubscribersKnown => IsReachable && _hasWholeState;

    /// <summary>Handles the body of an item. Throws <see cref="WireFormatException"/>.</summary>
    public void Receive(ReadOnlyMemory<byte> body)
    {
        var reader = new WireReader(body);
        var (acknowledgedId, acknowledged, id, offset) = (reader.I64(), reader.I64(), reader.I64(), reader.I64());
        var bytes = reader.Raw(reader.Remaining).Span;
        lock (broker.Lock)
        {
            OnAcknowledged(acknowledgedId, acknowledged);
            _isAckDue |= !bytes.IsEmpty || id != _inId;
            if (id != _inId) BeginIncoming(id);
            // After a gap, bytes are ignored until the peer sends the missing ones again.
            if (offset < 0 || offset > _inOffset || offset + bytes.Length <= _inOffset) return;
            bytes = bytes[(int)(_inOffset - offset)..];
            _inOffset += bytes.Length;
            try
            {
                ReadEntries(bytes);
            }
            catch (WireFormatException)
            {
                BeginIncoming(0);
                throw;
            }
        }
    }

    /// <param name="mayHaveMore">Its subscribers are not all known, or matching their patterns here takes too long.</param>
    internal long CountReceivers(TopicKind kind, ReadOnlySpan<byte> channel, out bool mayHaveMore)
    {
        mayHaveMore = !AreSubscribersKnown;
        if (!IsReachable) return 0;
        long count = Subscribers[kind].TryGetValue(channel, out int direct) ? direct : 0;
        if (kind != TopicKind.Channel) return count;
        long steps = Broker.PatternStepsMax;
        foreach (var (pattern, subscribers) in Subscribers.All(TopicKind.Pattern))
        {
            bool matches = GlobPattern.Matches(pattern, channel, ref steps);
            if (steps < 0) break;
            if (matches) count += subscribers;
        }

        mayHaveMore |= steps < 0;
        return count;
    }

    private void BeginIncoming(long id)
    {
        (_inId, _inOffset) = (id, 0);
        _partial.Reset();
        _hasWholeState = IsTracking = false;
        Subscribers = new TopicTable<int>();
        broker.NoteTracking();
    }

    private void ReadEntries(ReadOnlySpan<byte> bytes)
    {
        const int header = OutgoingStream.EntryHeaderBytes;
        _partial.Append(bytes);
        var rest = _partial.Span;
        while (rest.Length >= header)
        {
            int length = BinaryPrimitives.ReadInt32LittleEndian(rest[1..]);
            if (length is < 0 or > MessageLimits.BytesMax) throw new WireFormatException($"an entry of {length} bytes is above the limit");
            if (rest.Length - header < length) break;
            Handle((EntryKind)rest[0], rest.Slice(header, length));
            rest = rest[(header + length)..];
        }

        int handled = _partial.Length - rest.Length;
        if (handled == 0) return;
        // The rest stays valid, because a reset only lets go of the array.
        if (handled > KeptBytesMax) _partial.Reset();
        _partial.Assign(rest);
    }

    private void Handle(EntryKind kind, ReadOnlySpan<byte> body)
    {
        switch (kind)
        {
            case EntryKind.Subscribers when TryReadTopic(ref body, out var topic, out int count):
                var counts = Subscribers[topic];
                if (topic == TopicKind.ShardChannel && count > (counts.TryGetValue(body, out int before) ? before : 0))
                    broker.JoinedElsewhere(body);
                if (count > 0) counts[body] = count;
                else counts.Remove(body);
                break;
            case EntryKind.Message when TryReadTopic(ref body, out var topic, out int length) && length <= body.Length
                && topic != TopicKind.Client:
                broker.DeliverLocally(topic, body[..length], body[length..]);
                break;
            case EntryKind.StateEnd:
                // The previous stream may have ended with changes that never arrived.
                if (!_hasWholeState) broker.KeyListener?.AllChanged(isFlush: false);
                _hasWholeState = true;
                break;
            case EntryKind.NotificationFlags when body.Length == sizeof(long) + sizeof(int):
                broker.Adopt(BinaryPrimitives.ReadInt64LittleEndian(body), new(BinaryPrimitives.ReadInt32LittleEndian(body[8..])));
                break;
            case EntryKind.Tracking when body.Length == 1:
                IsTracking = body[0] != 0;
                broker.NoteTracking();
                break;
            case EntryKind.KeysChanged or EntryKind.KeyRead when body.Length >= Broker.KeyFieldBytes:
                broker.ReportLocally(kind, body[..Broker.KeyFieldBytes], body[Broker.KeyFieldBytes..]);
                break;
            case EntryKind.ScriptsFlushed when body.Length == sizeof(long):
                broker.AdoptScriptFlush(BinaryPrimitives.ReadInt64LittleEndian(body));
                break;
            case EntryKind.Denial when body.Length >= Broker.DenialFieldBytes && body[Broker.DenialFieldBytes..] is var names
                && BinaryPrimitives.ReadInt32LittleEndian(body[sizeof(long)..]) is var user && (uint)user <= names.Length:
                var reason = (DenialReason)body[Broker.DenialFieldBytes - 1];
                broker.ClientDenied?.Invoke(BinaryPrimitives.ReadInt64LittleEndian(body), reason, names[..user], names[user..]);
                break;
            case EntryKind.AllKeysChanged:
                broker.KeyListener?.AllChanged(isFlush: false);
                break;
            default:
                throw new WireFormatException($"an entry of kind {(byte)kind} and {body.Length} bytes is unknown or malformed");
        }
    }

    private static bool TryReadTopic(ref ReadOnlySpan<byte> body, out TopicKind kind, out int number)
    {
        (kind, number) = (default, 0);
        if (body.Length < Broker.TopicFieldBytes) return false;
        (kind, number) = ((TopicKind)body[0], BinaryPrimitives.ReadInt32LittleEndian(body[1..]));
        body = body[Broker.TopicFieldBytes..];
        return kind <= TopicKind.Client && number >= 0;
    }
}
