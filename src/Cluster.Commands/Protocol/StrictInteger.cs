using System.Buffers.Text;

namespace Cluster.Commands.Protocol;

/// <summary>
/// Parses 64-bit integers in Redis's canonical form (no spaces, '+', leading zeros or '-0'), so that values round-trip exactly.
/// </summary>
internal static class StrictInteger
{
    /// <summary>Longest text of one, in bytes.</summary>
    public const int LengthMax = 20;

    public static bool TryParse(ReadOnlySpan<byte> text, out long value)
    {
        value = 0;
        if (text.IsEmpty || text.Length > LengthMax) return false;
        if (text is [(byte)'0']) return true;
        int first = text[0] == '-' ? 1 : 0;
        if (text.Length == first || text[first] is < (byte)'1' or > (byte)'9') return false;
        return Utf8Parser.TryParse(text, out value, out int used) && used == text.Length;
    }

    /// <summary>Returns the number of bytes written.</summary>
    public static int Format(long value, Span<byte> to)
    {
        Utf8Formatter.TryFormat(value, to, out int length);
        return length;
    }
}
