using System.Buffers.Text;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Cluster.Commands.Streams;

/// <summary>The ID of a stream entry, written as `millis-sequence`.</summary>
internal readonly record struct StreamId(ulong Millis, ulong Sequence)
{
    public const int FormattedBytesMax = 2 * StrictInteger.LengthMax + 1;

    public static readonly StreamId Zero = new(0, 0);
    public static readonly StreamId Max = new(ulong.MaxValue, ulong.MaxValue);

    private const int TextBytesMax = 127;

    /// <summary>Not for <see cref="Max"/>.</summary>
    public StreamId Next => Sequence == ulong.MaxValue ? new(Millis + 1, 0) : new(Millis, Sequence + 1);

    /// <summary>Not for <see cref="Zero"/>.</summary>
    public StreamId Previous => Sequence == 0 ? new(Millis - 1, ulong.MaxValue) : new(Millis, Sequence - 1);

    public static bool operator <(StreamId a, StreamId b) => a.Millis < b.Millis || (a.Millis == b.Millis && a.Sequence < b.Sequence);

    public static bool operator >(StreamId a, StreamId b) => b < a;

    public static bool operator <=(StreamId a, StreamId b) => !(b < a);

    public static bool operator >=(StreamId a, StreamId b) => !(a < b);

    /// <param name="text">One number, or two with a hyphen between them.</param>
    /// <param name="id">The result.</param>
    /// <param name="sequence">For a text of one number.</param>
    public static bool TryParse(ReadOnlySpan<byte> text, out StreamId id, ulong sequence = 0)
    {
        id = default;
        int hyphen = text.IndexOf((byte)'-');
        if (text.Length > TextBytesMax || !TryParsePart(hyphen < 0 ? text : text[..hyphen], out ulong millis)) return false;
        if (hyphen >= 0 && !TryParsePart(text[(hyphen + 1)..], out sequence)) return false;
        id = new StreamId(millis, sequence);
        return true;
    }

    /// <summary>Returns the used part of a span of <see cref="FormattedBytesMax"/>.</summary>
    public Span<byte> Format(Span<byte> to)
    {
        Utf8Formatter.TryFormat(Millis, to, out int first);
        to[first++] = (byte)'-';
        Utf8Formatter.TryFormat(Sequence, to[first..], out int second);
        return to[..(first + second)];
    }

    /// <summary>Those that <see cref="AppendTo"/> has put into the buffer.</summary>
    public static Span<StreamId> AllIn(ByteBuffer list) => MemoryMarshal.Cast<byte, StreamId>(list.Span);

    public void AppendTo(ByteBuffer list) => list.Append(MemoryMarshal.AsBytes([this]));

    public void WriteTo(ref RespOutput reply) => reply.Bulk(Format(stackalloc byte[FormattedBytesMax]));

    private static bool TryParsePart(ReadOnlySpan<byte> text, out ulong value) =>
        ulong.TryParse(text, NumberStyles.AllowLeadingWhite | NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out value);
}
