using System.Buffers.Binary;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Peers;

/// <summary>
/// An encoded multi-shard message of a link (docs/formats/peer-frame.md). It holds no pooled memory, so remoting can drop it without a
/// leak. Counters are cumulative per stream, so losing a frame loses only its items.
/// </summary>
internal sealed class PeerFrame(byte[] bytes)
{
    public const byte FormatVersion = 2;

    /// <summary>The same format with a seal after the items, used with a shared secret.</summary>
    public const byte SealedFormatVersion = 3;

    /// <summary>Bytes before the first item.</summary>
    public const int HeaderBytes = 1 + 8 * 6 + 4;

    /// <summary>Bytes of an item before its body: kind, shard, body length.</summary>
    public const int ItemHeaderBytes = 1 + 4 + 4;

    public byte[] Bytes { get; } = bytes;
}

/// <summary>The header of a frame.</summary>
/// <param name="Stream">Random each time the sending direction opens.</param>
/// <param name="SentBytes">The bytes sent on this stream, including this frame.</param>
/// <param name="EchoStream">The latest stream received from the peer, or 0.</param>
/// <param name="EchoBytes">SentBytes of the latest frame received on it. It acknowledges the peer's in-flight bytes.</param>
/// <param name="Hlc">The sender's hybrid clock, µs.</param>
/// <param name="Wall">The sender's wall clock, µs since 1970.</param>
internal readonly record struct PeerFrameHeader(
    long Stream, long SentBytes, long EchoStream, long EchoBytes, long Hlc, long Wall, int Items)
{
    /// <summary>Writes exactly <see cref="PeerFrame.HeaderBytes"/>.</summary>
    public void WriteTo(Span<byte> to)
    {
        to[0] = PeerFrame.FormatVersion;
        BinaryPrimitives.WriteInt64LittleEndian(to[1..], Stream);
        BinaryPrimitives.WriteInt64LittleEndian(to[9..], SentBytes);
        BinaryPrimitives.WriteInt64LittleEndian(to[17..], EchoStream);
        BinaryPrimitives.WriteInt64LittleEndian(to[25..], EchoBytes);
        BinaryPrimitives.WriteInt64LittleEndian(to[33..], Hlc);
        BinaryPrimitives.WriteInt64LittleEndian(to[41..], Wall);
        BinaryPrimitives.WriteInt32LittleEndian(to[49..], Items);
    }

    public static PeerFrameHeader Read(ref WireReader from)
    {
        byte version = from.U8();
        if (version is not (PeerFrame.FormatVersion or PeerFrame.SealedFormatVersion))
            throw new WireFormatException($"expected peer frame format {PeerFrame.FormatVersion}, got {version}");
        var header = new PeerFrameHeader(from.I64(), from.I64(), from.I64(), from.I64(), from.I64(), from.I64(), from.I32());
        if (header.Items < 0 || (long)header.Items * PeerFrame.ItemHeaderBytes > from.Remaining)
            throw new WireFormatException($"a frame of {header.Items} items does not fit into {from.Remaining} bytes");
        return header;
    }
}
