using Cluster.Actors.Peers;
using Cluster.Actors.Wire;
using Cluster.Commands.Protocol;

namespace Cluster.Actors.Remoting;

/// <summary>
/// Admits the frames that nodes send, before Akka parses them. Akka's other serializers create actors and objects of any named type,
/// and they nest without a limit: one frame could run foreign code or overflow the stack.
/// Protobuf merges a field that occurs twice, so a field that is checked here may occur only once.
/// </summary>
internal static class FrameFilter
{
    private const int SelectionSerializer = 6;

    /// <summary>For each wrapper around a message. Akka caches the actor paths in it.</summary>
    public const int WrapperBytesMax = 4096;

    private const int Varint = 0, Fixed64 = 1, Delimited = 2;

    /// <exception cref="InvalidDataException">The frame is damaged, or no node sends such a message.</exception>
    public static void Check(ReadOnlySpan<byte> frame, MembershipGuard membership)
    {
        var container = Unwrap(frame, field: 1);
        if (container.IsEmpty) return; // handshake, heartbeat or goodbye
        var envelope = Unwrap(container, field: 2);
        if (envelope.IsEmpty) return; // acknowledgement

        // Akka holds back system messages until the gaps in their numbers close. All bits set means no number.
        var sequence = Find(envelope, field: 5, Fixed64);
        if (sequence.IsEmpty || sequence.ContainsAnyExcept(byte.MaxValue)) throw new InvalidDataException("nodes send no system messages");
        CheckPayload(Unwrap(envelope, field: 2), membership, isSelected: false);
    }

    /// <summary>The bytes of a nested message; empty if it is absent.</summary>
    public static ReadOnlySpan<byte> Field(ReadOnlySpan<byte> message, uint field) => Find(message, field, Delimited);

    /// <summary>0 if none is named.</summary>
    public static uint SerializerOf(ReadOnlySpan<byte> payload)
    {
        var serializer = Find(payload, field: 2, Varint);
        return serializer.IsEmpty ? 0 : ReadVarint(ref serializer);
    }

    private static void CheckPayload(ReadOnlySpan<byte> payload, MembershipGuard membership, bool isSelected)
    {
        var message = Unwrap(payload, field: 1);
        switch (SerializerOf(payload))
        {
            case PeerFrameSerializer.SerializerId when FrameTickets.IsTicket(message):
                throw Damaged();
            case PeerFrameSerializer.SerializerId or ControlSerializer.SerializerId:
                break;
            // A router's settings nest.
            case MembershipGuard.SerializerId when Find(payload, field: 3, Delimited) is var manifest && manifest.IndexOf("Rout"u8) < 0:
                membership.Check(message, manifest);
                break;
            case SelectionSerializer when !isSelected:
                CheckPayload(Unwrap(message, field: 1), membership, isSelected: true);
                break;
            case var other:
                throw new InvalidDataException($"nodes send no such message (serializer {other})");
        }
    }

    private static ReadOnlySpan<byte> Unwrap(ReadOnlySpan<byte> message, uint field)
    {
        var inner = Find(message, field, Delimited);
        return message.Length - inner.Length <= WrapperBytesMax ? inner : throw Damaged();
    }

    /// <summary>The bytes of a field's value; empty if it is absent.</summary>
    private static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> message, uint field, uint wireType)
    {
        ReadOnlySpan<byte> value = default;
        bool isFound = false;
        while (!message.IsEmpty)
        {
            uint tag = ReadVarint(ref message);
            uint length = (tag & 7) switch
            {
                Varint when message.IndexOfAnyInRange((byte)0, (byte)0x7F) is >= 0 and var last => (uint)last + 1,
                Fixed64 => sizeof(long),
                Delimited => ReadVarint(ref message),
                _ => throw Damaged(),
            };
            if (length > message.Length) throw Damaged();
            if (tag >> 3 == field)
            {
                if (isFound || (tag & 7) != wireType) throw Damaged();
                isFound = true;
                value = message[..(int)length];
            }

            message = message[(int)length..];
        }

        return value;
    }

    /// <summary>Up to 28 bits: longer ones could be read in two ways.</summary>
    private static uint ReadVarint(scoped ref ReadOnlySpan<byte> bytes)
    {
        uint value = 0;
        for (int i = 0; i < Math.Min(bytes.Length, 4); i++)
        {
            value |= (bytes[i] & 0x7Fu) << (7 * i);
            if (bytes[i] >= 0x80) continue;
            bytes = bytes[(i + 1)..];
            return value;
        }

        throw Damaged();
    }

    private static InvalidDataException Damaged() => new("it sent a damaged frame");
}
