using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Akka.Actor;

namespace Cluster.Actors.Peers;

/// <summary>
/// Holds the bytes of peer frames while remoting's actors pass a ticket in their place. Remoting copies a payload at each of its layers,
/// three times on each side. The serializer and the transport exchange bytes and tickets, so no ticket reaches the wire. Any thread.
/// Invariants:
/// I1 A ticket gives its own bytes once, or nothing. A frame without its bytes is lost, which a link allows.
/// I2 The memory is bounded, although remoting may drop a ticket. A frame that finds no free slot passes remoting whole.
/// </summary>
/// <param name="frameBytesMax">A larger frame passes remoting whole, which refuses what exceeds its limit.</param>
internal sealed class FrameTickets(int frameBytesMax, TimeProvider time)
{
    /// <summary>A zero, which is no version of a frame, and the ticket's number.</summary>
    public const int TicketBytes = 1 + sizeof(long);

    internal const int Slots = 128;

    /// <summary>Copying a smaller frame costs less than its ticket.</summary>
    private const int FrameBytesMin = 256;

    private const int HeldBytesMax = 4 << 20;

    /// <summary>Remoting passes a frame on within milliseconds, or has dropped it.</summary>
    internal static readonly TimeSpan DroppedAfter = TimeSpan.FromSeconds(10);

    /// <summary>Akka makes new serializers whenever an extension adds its settings, so they cannot own the tickets.</summary>
    private static readonly ConditionalWeakTable<ActorSystem, FrameTickets> OfSystems = [];

    private readonly Lock _gate = new();
    private readonly (long Number, long At, byte[]? Frame)[] _slots = new (long, long, byte[]?)[Slots];
    private long _last;
    private long _heldBytes;

    /// <summary>For the system's transport, before it carries a frame.</summary>
    public static FrameTickets Enable(ActorSystem system, int frameBytesMax) =>
        OfSystems.GetValue(system, _ => new FrameTickets(frameBytesMax, TimeProvider.System));

    /// <summary>Null if the system's transport knows no tickets.</summary>
    public static FrameTickets? Of(ActorSystem system) => OfSystems.TryGetValue(system, out var tickets) ? tickets : null;

    public static bool IsTicket(ReadOnlySpan<byte> payload) => payload is [0, ..] && payload.Length == TicketBytes;

    public bool Takes(ReadOnlySpan<byte> frame) => frame.Length >= FrameBytesMin && frame.Length <= frameBytesMax;

    /// <summary>Returns a ticket for the frame, or else the frame itself.</summary>
    public byte[] Deposit(byte[] frame)
    {
        if (!Takes(frame)) return frame;
        long now = time.GetTimestamp(), number;
        lock (_gate)
        {
            ref var slot = ref _slots[(number = ++_last) % Slots];
            if (slot.Frame is not null && time.GetElapsedTime(slot.At, now) >= DroppedAfter) Take(slot.Number);
            if (slot.Frame is not null || _heldBytes + frame.Length > HeldBytesMax) return frame;
            slot = (number, now, frame);
            _heldBytes += frame.Length;
        }

        byte[] ticket = new byte[TicketBytes];
        BinaryPrimitives.WriteInt64LittleEndian(ticket.AsSpan(1), number);
        return ticket;
    }

    /// <summary>Null if the frame was given up.</summary>
    public byte[]? Redeem(ReadOnlySpan<byte> ticket)
    {
        lock (_gate) return Take(BinaryPrimitives.ReadInt64LittleEndian(ticket[1..]));
    }

    private byte[]? Take(long number)
    {
        ref var slot = ref _slots[number % Slots];
        if (slot.Number != number || slot.Frame is not { } frame) return null;
        slot.Frame = null;
        _heldBytes -= frame.Length;
        return frame;
    }
}
