using System.Globalization;
using System.Text;

namespace Cluster.Commands.Scripting;

/// <summary>Numbers as Lua 5.1 reads and writes them: all are doubles, read as by strtod and written with 14 digits.</summary>
internal static class LuaNumbers
{
    private const NumberStyles Decimal = NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;

    public static ReadOnlySpan<byte> Spaces => " \t\n\v\f\r"u8;

    public static bool TryParse(ReadOnlySpan<byte> text, out double value)
    {
        text = text.Trim(Spaces);
        bool isNegative = text is [(byte)'-', ..];
        if (text is [(byte)'-' or (byte)'+', ..]) text = text[1..];
        bool isNumber = TryParseUnsigned(text, out value);
        if (isNegative) value = -value;
        return isNumber;
    }

    public static bool TryParseDigits(ReadOnlySpan<byte> digits, int radix, out double value)
    {
        value = 0;
        foreach (char next in digits)
        {
            int digit = char.IsAsciiDigit(next) ? next - '0' : char.IsAsciiLetter(next) ? (next | 0x20) - 'a' + 10 : radix;
            if (digit >= radix) return false;
            value = value * radix + digit;
        }

        return !digits.IsEmpty;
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

    private static bool TryParseUnsigned(ReadOnlySpan<byte> text, out double value)
    {
        if (text is [(byte)'0', (byte)'x' or (byte)'X', .. var digits]) return TryParseDigits(digits, 16, out value);
        if (text is [(>= (byte)'0' and <= (byte)'9') or (byte)'.', ..])
            return double.TryParse(text, Decimal, CultureInfo.InvariantCulture, out value);
        bool isInfinite = Ascii.EqualsIgnoreCase(text, "inf"u8) || Ascii.EqualsIgnoreCase(text, "infinity"u8);
        value = isInfinite ? double.PositiveInfinity : double.CopySign(double.NaN, 1);
        return isInfinite || Ascii.EqualsIgnoreCase(text, "nan"u8);
    }
}
