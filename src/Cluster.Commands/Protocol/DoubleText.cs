using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace Cluster.Commands.Protocol;

/// <summary>Floating-point numbers as Redis reads and writes them.</summary>
internal static class DoubleText
{
    /// <summary>Longest text that <see cref="Format"/> writes, in bytes.</summary>
    public const int LengthMax = 32;

    private const NumberStyles Styles = NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;

    /// <summary>Accepts `inf`, `infinity` and hexadecimal integers. Rejects spaces, NaN, overflow, and underflow to zero.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out double value)
    {
        if (TryParseDigits(text, out value)) return true;
        var unsigned = text is [(byte)'+' or (byte)'-', .. var rest] ? rest : text;
        if (Ascii.EqualsIgnoreCase(unsigned, "inf"u8) || Ascii.EqualsIgnoreCase(unsigned, "infinity"u8))
        {
            value = text[0] == '-' ? double.NegativeInfinity : double.PositiveInfinity;
            return true;
        }

        if (unsigned is [(byte)'0', (byte)'x' or (byte)'X', .. var digits] && digits is [.., not 0]
            && ulong.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong whole))
        {
            value = text[0] == '-' ? -(double)whole : whole;
            return true;
        }

        if (text is [] or [.., 0] || !double.TryParse(text, Styles, CultureInfo.InvariantCulture, out value)) return false;
        if (value != 0) return double.IsFinite(value);
        int exponent = text.IndexOfAny((byte)'e', (byte)'E');
        return !(exponent < 0 ? text : text[..exponent]).ContainsAnyInRange((byte)'1', (byte)'9');
    }

    /// <summary>Most scores are counts or times. A double holds up to 15 digits exactly.</summary>
    private static bool TryParseDigits(ReadOnlySpan<byte> text, out double value)
    {
        value = 0;
        if (text.Length is 0 or > 15) return false;
        long number = 0;
        foreach (byte next in text)
        {
            if (!char.IsAsciiDigit((char)next)) return false;
            number = number * 10 + (next - '0');
        }

        value = number;
        return true;
    }

    /// <summary>Writes the fewest digits that read back as the same number. Returns the length.</summary>
    public static int Format(double value, Span<byte> to)
    {
        if (!double.IsFinite(value)) return Copy(double.IsNaN(value) ? "nan"u8 : value > 0 ? "inf"u8 : "-inf"u8, to);
        if (value == 0) return Copy(double.IsNegative(value) ? "-0"u8 : "0"u8, to);
        if (Math.Abs(value) <= long.MaxValue / 2 && double.IsInteger(value)) return StrictInteger.Format((long)value, to);

        int length = value < 0 ? Copy("-"u8, to) : 0;
        Span<byte> digits = stackalloc byte[LengthMax];
        digits = digits[..ShortestDigits(Math.Abs(value), digits, out int scale)];
        int exponent = scale + digits.Length - 1;
        if (scale >= 0 && exponent < digits.Length + 7)
        {
            length += Copy(digits, to[length..]);
            to.Slice(length, scale).Fill((byte)'0');
            return length + scale;
        }

        bool isScientific = scale >= 0 || (scale <= -7 && Math.Abs(exponent) >= 4);
        int whole = isScientific ? 1 : digits.Length + scale;
        length += Copy(whole > 0 ? digits[..whole] : "0"u8, to[length..]);
        if (whole < digits.Length) to[length++] = (byte)'.';
        for (int zero = whole; zero < 0; zero++) to[length++] = (byte)'0';
        length += Copy(digits[Math.Max(whole, 0)..], to[length..]);
        if (!isScientific) return length;
        length += Copy(exponent < 0 ? "e"u8 : "e+"u8, to[length..]);
        return length + StrictInteger.Format(exponent, to[length..]);
    }

    /// <summary>The value is the digits times ten to the power of <paramref name="scale"/>. They neither begin nor end with 0.</summary>
    private static int ShortestDigits(double value, Span<byte> digits, out int scale)
    {
        Span<byte> text = stackalloc byte[LengthMax];
        value.TryFormat(text, out int length, "R", CultureInfo.InvariantCulture);
        // The next lower number is closer to a power of two than the next higher. For two of them .NET's digits read back as that one.
        if (double.IsPow2(value) && double.Parse(text[..length], Styles, CultureInfo.InvariantCulture) != value)
            value.TryFormat(text, out length, "G17", CultureInfo.InvariantCulture);
        text = text[..length];
        scale = 0;
        if (text.IndexOf((byte)'E') is >= 0 and var mark)
        {
            Utf8Parser.TryParse(text[(mark + 1)..], out scale, out _);
            text = text[..mark];
        }

        if (text.IndexOf((byte)'.') is >= 0 and var point) scale -= text.Length - point - 1;
        int count = 0;
        foreach (byte next in text)
            if (next != '.' && (count > 0 || next != '0')) digits[count++] = next;
        for (; digits[count - 1] == '0'; count--) scale++;
        return count;
    }

    private static int Copy(scoped ReadOnlySpan<byte> text, Span<byte> to)
    {
        text.CopyTo(to);
        return text.Length;
    }
}
