using Cluster.Actors.Peers;

namespace Cluster.Actors.Remoting;

/// <summary>
/// Replaces the peer frame in an envelope of remoting with its ticket, or the other way round (<see cref="FrameTickets"/>). The payload
/// lies in four nested fields, and each has its length before it. Nothing after the payload changes.
/// </summary>
internal readonly ref struct PayloadSplice
{
    private readonly ReadOnlySpan<byte> _whole, _container, _envelope, _payload;

    /// <param name="whole">Made by remoting, or admitted by <see cref="FrameFilter"/>.</param>
    public PayloadSplice(ReadOnlySpan<byte> whole)
    {
        _whole = whole;
        _container = FrameFilter.Field(whole, 1);
        _envelope = FrameFilter.Field(_container, 2);
        _payload = FrameFilter.Field(_envelope, 2);
        if (FrameFilter.SerializerOf(_payload) == PeerFrameSerializer.SerializerId) Frame = FrameFilter.Field(_payload, 1);
    }

    /// <summary>The peer frame or its ticket. Empty for any other message.</summary>
    public ReadOnlySpan<byte> Frame { get; }

    /// <summary>Enough room for <see cref="Write"/>.</summary>
    public int BytesMaxWith(int length) => _whole.Length - Frame.Length + length + 4 * sizeof(int);

    /// <summary>Writes the envelope with the other payload, from its end to its start. Returns the end of <paramref name="to"/>.</summary>
    public Span<byte> Write(ReadOnlySpan<byte> replacement, Span<byte> to)
    {
        int at = to.Length, done = OffsetOf(Frame);
        Prepend(_whole[(done + Frame.Length)..], to, ref at);
        Prepend(replacement, to, ref at);
        foreach (var field in (ReadOnlySpan<Range>)[RangeOf(Frame), RangeOf(_payload), RangeOf(_envelope), RangeOf(_container)])
        {
            Prepend(_whole[field.Start..done], to, ref at);
            PrependLength(to.Length - at - (_whole.Length - field.End.Value), to, ref at);
            // The old length ends with the only byte of it that lacks the top bit, and so does the tag before it.
            done = _whole[..(field.Start.Value - 1)].LastIndexOfAnyInRange((byte)0, (byte)0x7F) + 1;
        }

        Prepend(_whole[..done], to, ref at);
        return to[at..];
    }

    private static void Prepend(ReadOnlySpan<byte> bytes, Span<byte> to, ref int at) => bytes.CopyTo(to[(at -= bytes.Length)..]);

    private static void PrependLength(int length, Span<byte> to, ref int at)
    {
        int last = int.Log2(length) / 7;
        for (int i = last; i >= 0; i--) to[--at] = (byte)(((length >> (7 * i)) & 0x7F) | (i == last ? 0 : 0x80));
    }

    private int OffsetOf(ReadOnlySpan<byte> part) => _whole.Overlaps(part, out int offset) ? offset : throw new InvalidOperationException();

    private Range RangeOf(ReadOnlySpan<byte> part) => OffsetOf(part)..(OffsetOf(part) + part.Length);
}
