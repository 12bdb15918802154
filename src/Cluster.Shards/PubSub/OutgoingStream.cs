using System.Buffers;
using System.Buffers.Binary;
using Cluster.Commands.Access;
using Cluster.Shards.Threads;

namespace Cluster.Shards.PubSub;

/// <summary>The kinds of entries in a stream between two brokers (docs/formats/broker-stream.md). On the wire: append only.</summary>
internal enum EntryKind : byte
{
    Subscribers = 1,
    StateEnd = 2,
    Message = 3,
    NotificationFlags = 4,
    Tracking = 5,
    KeysChanged = 6,
    AllKeysChanged = 7,
    KeyRead = 8,
    ScriptsFlushed = 9,
    Denial = 10,
}

/// <summary>
/// The entries for one peer, kept until it acknowledges them. A link may lose frames, so unacknowledged bytes can be sent again.
/// Invariant: Acknowledged ≤ Sent ≤ End, all offsets from the start of the stream.
/// </summary>
internal sealed class OutgoingStream
{
    /// <summary>u8 kind, i32 length.</summary>
    public const int EntryHeaderBytes = 5;

    private const int BlockBytes = 32 << 10;

    /// <summary>Bytes in flight. It bounds the delay that messages cause for the link's other traffic.</summary>
    private const int WindowBytes = 512 << 10;

    /// <summary>The first block holds the offset <see cref="Acknowledged"/>.</summary>
    private readonly RingDeque<byte[]> _blocks = new();

    /// <summary>The end of the last entry that a reply must not overtake.</summary>
    private long _orderedEnd;

    public long Id { get; } = Random.Shared.NextInt64(1, long.MaxValue);

    public long Acknowledged { get; private set; }

    public long Sent { get; private set; }

    public long End { get; private set; }

    public long Backlog => End - Acknowledged;

    public bool MaySend => Sent < End && Sent - Acknowledged < WindowBytes;

    /// <summary>Only a backlog of published messages and of subscriber counts lets replies pass.</summary>
    public bool PrecedesReplies => Sent < _orderedEnd || End - Sent <= BlockBytes;

    public void Append(EntryKind kind, ReadOnlySpan<byte> fields = default, ReadOnlySpan<byte> name = default,
        ReadOnlySpan<byte> rest = default)
    {
        Span<byte> header = stackalloc byte[EntryHeaderBytes];
        header[0] = (byte)kind;
        BinaryPrimitives.WriteInt32LittleEndian(header[1..], fields.Length + name.Length + rest.Length);
        Write(header);
        Write(fields);
        Write(name);
        Write(rest);
        if (kind is not (EntryKind.Message or EntryKind.Subscribers)) _orderedEnd = End;
    }

    /// <summary>The next bytes to send; empty if there are none or the window is full.</summary>
    public ReadOnlySpan<byte> Take()
    {
        if (!MaySend) return default;
        int at = (int)(Sent % BlockBytes);
        var bytes = BlockOf(Sent).AsSpan(at, (int)Math.Min(BlockBytes - at, End - Sent));
        Sent += bytes.Length;
        return bytes;
    }

    public void Acknowledge(long offset)
    {
        for (long i = offset / BlockBytes - Acknowledged / BlockBytes; i > 0; i--) ArrayPool<byte>.Shared.Return(_blocks.PopFront());
        Acknowledged = offset;
        Sent = Math.Max(Sent, offset);
    }

    public void Rewind() => Sent = Acknowledged;

    private byte[] BlockOf(long offset) => _blocks[(int)(offset / BlockBytes - Acknowledged / BlockBytes)];

    private void Write(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int at = (int)(End % BlockBytes);
            if (at == 0) _blocks.PushBack(ArrayPool<byte>.Shared.Rent(BlockBytes));
            int length = Math.Min(BlockBytes - at, bytes.Length);
            bytes[..length].CopyTo(BlockOf(End).AsSpan(at));
            bytes = bytes[length..];
            End += length;
        }
    }
}
