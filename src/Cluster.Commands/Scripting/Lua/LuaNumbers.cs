using System.Globalization;
using System.Text;

namespace Cluster.Commands.Scripting.Lua;

/// <summary>Numbers as Lua 5.1 reads and writes them: all are doubles, read as by strtod and written with 14 digits.</summary>
internal static class LuaNumbers
{
    private const NumberStyles Decimal = NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;

    private static ReadOnlySpan<byte> Spaces => " \t\n\v\f\r"u8;

    public static bool TryParse(ReadOnlySpan<byte> text, out double value)
    {
        text = WithoutSign(text, out bool isNegative);
        bool isNumber = TryParseUnsigned(text, out value);
        if (isNegative) value = -value;
        return isNumber;
    }

    /// <summary>As strtoul: the value stops at 2^64, and a negative one wraps around.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, int radix, out double value)
    {
        text = WithoutSign(text, out bool isNegative);
        if (radix == 16 && text is [(byte)'0', (byte)'x' or (byte)'X', _, ..]) text = text[2..];
        bool isNumber = TryParseDigits(text, radix, out ulong leading, out int dropped);
        value = dropped > 0 ? ulong.MaxValue : isNegative ? 0 - leading : leading;
        return isNumber;
    }

    public static int PushText(LuaStack lua, double value, int digits = 14)
    {
        Span<byte> text = stackalloc byte[StrictInteger.LengthMax];
        if (digits == 14 && Math.Abs(value) < 1e14 && double.IsInteger(value) && (value != 0 || double.IsPositive(value)))
            return lua.Push(text[..StrictInteger.Format((long)value, text)]);

        // C's printf rounds ties to even, which .NET's formats do not.
        System.Text.Unicode.Utf8.TryWrite(text, $"%.{digits}g", out int length);
        lua.Push(LuaSlot.Format);
        lua.Push(text[..length]);
        lua.Push(value);
        lua.Call(2, 1);
        lua.Spend(4);
        return 1;
    }

    private static ReadOnlySpan<byte> WithoutSign(ReadOnlySpan<byte> text, out bool isNegative)
    {
        text = text.Trim(Spaces);
        isNegative = text is [(byte)'-', ..];
        return text is [(byte)'-' or (byte)'+', ..] ? text[1..] : text;
    }

    /// <param name="dropped">The digits that do not fit. If any is not 0, the lowest bit is set, so that the rest rounds right.</param>
    public static bool TryParseDigits(ReadOnlySpan<byte> digits, int radix, out ulong leading, out int dropped)
    {
        (leading, dropped) = (0, 0);
        foreach (char next in digits)
        {
            int digit = char.IsAsciiDigit(next) ? next - '0' : char.IsAsciiLetter(next) ? (next | 0x20) - 'a' + 10 : radix;
            if (digit >= radix) return false;
            if (dropped == 0 && leading <= (ulong.MaxValue - (uint)digit) / (uint)radix) leading = leading * (uint)radix + (uint)digit;
            else (leading, dropped) = (leading | (digit > 0 ? 1UL : 0), dropped + 1);
        }

        return !digits.IsEmpty;
    }

    private static bool TryParseUnsigned(ReadOnlySpan<byte> text, out double value)
    {
        if (text is [(byte)'0', (byte)'x' or (byte)'X', .. var digits])
        {
            bool isNumber = TryParseDigits(digits, 16, out ulong leading, out int dropped);
            value = Math.ScaleB(leading, 4 * dropped);
            return isNumber;
        }

        if (text is [(>= (byte)'0' and <= (byte)'9') or (byte)'.', ..])
            return double.TryParse(text, Decimal, CultureInfo.InvariantCulture, out value);
        bool isInfinite = Ascii.EqualsIgnoreCase(text, "inf"u8) || Ascii.EqualsIgnoreCase(text, "infinity"u8);
        value = isInfinite ? double.PositiveInfinity : double.CopySign(double.NaN, 1);
        return isInfinite || Ascii.EqualsIgnoreCase(text, "nan"u8);
    }
}
