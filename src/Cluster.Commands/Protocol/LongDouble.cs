using System.Buffers.Text;
using System.Globalization;
using System.Numerics;
using System.Text;

namespace Cluster.Commands.Protocol;

/// <summary>
/// The 80-bit floating-point number in which Redis on x86 adds increments. Its 64 bits of precision and the 17 printed decimals make
/// 0.1 + 0.2 read as 0.3. All results are rounded to the nearest, ties to even. Numbers of everyday size allocate nothing.
/// </summary>
internal readonly struct LongDouble
{
    private const int TextBytesMax = 5119;
    private const int Decimals = 17;
    private const ulong DecimalsScale = 100_000_000_000_000_000;

    /// <summary>The range of <see cref="_exponent"/>. A greater one stands for infinity or NaN.</summary>
    private const int ExponentMin = -16509, ExponentMax = 16320;

    /// <summary>Every number in the range has fewer digits before its point, and fewer zeros after it.</summary>
    private const int MagnitudeMax = 4952;

    // The value is the mantissa times two to the power of the exponent. The mantissa's top bit is set, unless the value is 0.
    private readonly ulong _mantissa;
    private readonly int _exponent;
    private readonly bool _isNegative;

    private LongDouble(bool isNegative, ulong mantissa, int exponent) =>
        (_isNegative, _mantissa, _exponent) = (isNegative, mantissa, exponent);

    public bool IsFinite => _exponent <= ExponentMax;

    private static LongDouble NotFinite => new(false, 1UL << 63, ExponentMax + 1);

    /// <summary>Exact. The value must be finite.</summary>
    public static LongDouble Of(double value)
    {
        if (value == 0) return default;
        int exponent = Math.ILogB(value) - 63;
        return new LongDouble(value < 0, (ulong)Math.ScaleB(Math.Abs(value), -exponent), exponent);
    }

    /// <summary>Accepts `inf` and `infinity`. Rejects spaces, NaN, and numbers that overflow or underflow to zero.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out LongDouble value)
    {
        value = default;
        if (text.Length > TextBytesMax) return false;
        bool isNegative = TakeSign(ref text);
        if (Ascii.EqualsIgnoreCase(text, "inf"u8) || Ascii.EqualsIgnoreCase(text, "infinity"u8))
        {
            value = NotFinite;
            return true;
        }

        int scale = 0;
        if (text.IndexOfAny((byte)'e', (byte)'E') is >= 0 and var mark)
        {
            if (!TryParseExponent(text[(mark + 1)..], out scale)) return false;
            text = text[..mark];
        }

        int point = text.IndexOf((byte)'.');
        var whole = point < 0 ? text : text[..point];
        var fraction = point < 0 ? default : text[(point + 1)..];
        if (whole.Length + fraction.Length == 0 || !AreDigits(whole) || !AreDigits(fraction)) return false;
        int first = text.IndexOfAnyInRange((byte)'1', (byte)'9');
        if (first < 0) return true;

        scale -= fraction.Length;
        int digits = text.Length - first - (point > first ? 1 : 0);
        if (Math.Abs(digits + scale) > MagnitudeMax) return false;
        bool fits128Bits = scale >= -18 && digits + Math.Max(scale, 0) <= 38;
        value = fits128Bits ? OfDigits<UInt128>(isNegative, text[first..], scale) : OfDigits<BigInteger>(isNegative, text[first..], scale);
        return value._exponent is >= ExponentMin and <= ExponentMax;
    }

    public LongDouble Plus(LongDouble other)
    {
        if (!IsFinite || !other.IsFinite) return NotFinite;
        if (_mantissa == 0) return other;
        if (other._mantissa == 0) return this;
        bool isLarger = _exponent != other._exponent ? _exponent > other._exponent : _mantissa >= other._mantissa;
        var (large, small) = isLarger ? (this, other) : (other, this);

        const int guardBits = 62;
        int distance = Math.Min(large._exponent - small._exponent, 127);
        UInt128 left = (UInt128)large._mantissa << guardBits, unaligned = (UInt128)small._mantissa << guardBits;
        var right = unaligned >> distance;
        // The lowest bit stands for all that were shifted out.
        if (right << distance != unaligned) right |= 1;
        return Round(large._isNegative, _isNegative == other._isNegative ? left + right : left - right, large._exponent - guardBits);
    }

    /// <summary>Appends a finite number with up to 17 decimals, without an exponent or trailing zeros.</summary>
    public void Format(ByteBuffer to)
    {
        if (_exponent > 0)
        {
            var integer = (_isNegative ? -(BigInteger)_mantissa : _mantissa) << _exponent;
            to.Append(Encoding.ASCII.GetBytes(integer.ToString(CultureInfo.InvariantCulture)));
            return;
        }

        var scaled = ShiftRounded((UInt128)_mantissa * DecimalsScale, Math.Min(-_exponent, 127));
        var (whole, fraction) = UInt128.DivRem(scaled, DecimalsScale);
        if (_isNegative && scaled != 0) to.Append((byte)'-');
        Span<byte> text = stackalloc byte[StrictInteger.LengthMax];
        Utf8Formatter.TryFormat((ulong)whole, text, out int length);
        to.Append(text[..length]);
        if (fraction == 0) return;
        Utf8Formatter.TryFormat((ulong)fraction, text, out length, new('D', Decimals));
        to.Append((byte)'.');
        to.Append(text[..length].TrimEnd((byte)'0'));
    }

    private static bool AreDigits(ReadOnlySpan<byte> text) => !text.ContainsAnyExceptInRange((byte)'0', (byte)'9');

    /// <summary>Returns true for a minus.</summary>
    private static bool TakeSign(ref ReadOnlySpan<byte> text)
    {
        if (text is not [var sign and ((byte)'+' or (byte)'-'), ..]) return false;
        text = text[1..];
        return sign == '-';
    }

    private static bool TryParseExponent(ReadOnlySpan<byte> text, out int exponent)
    {
        exponent = 0;
        bool isNegative = TakeSign(ref text);
        if (text.IsEmpty || !AreDigits(text)) return false;
        foreach (byte digit in text) exponent = Math.Min(10 * exponent + digit - '0', TextBytesMax + 2 * MagnitudeMax);
        if (isNegative) exponent = -exponent;
        return true;
    }

    /// <summary>The digits, whose point is ignored, times ten to the power of the scale.</summary>
    private static LongDouble OfDigits<T>(bool isNegative, ReadOnlySpan<byte> digits, int scale) where T : IBinaryInteger<T>
    {
        T ten = T.CreateTruncating(10), numerator = T.Zero;
        foreach (byte digit in digits)
            if (digit != '.') numerator = numerator * ten + T.CreateTruncating(digit - '0');
        if (scale >= 0) return Round(isNegative, numerator * Power(ten, scale), 0);

        // The quotient gets two bits more than a mantissa. The lower one also stands for the remainder.
        var denominator = Power(ten, -scale);
        int shift = Math.Max(0, 66 + BitsOf(denominator) - BitsOf(numerator));
        var (quotient, remainder) = T.DivRem(numerator << shift, denominator);
        return Round(isNegative, T.IsZero(remainder) ? quotient : quotient | T.One, -shift);
    }

    private static T Power<T>(T value, int exponent) where T : IBinaryInteger<T>
    {
        if (exponent == 0) return T.One;
        var root = Power(value, exponent / 2);
        return exponent % 2 == 0 ? root * root : root * root * value;
    }

    private static int BitsOf<T>(T value) where T : IBinaryInteger<T> => int.CreateTruncating(T.Log2(value)) + 1;

    private static LongDouble Round<T>(bool isNegative, T value, int exponent) where T : IBinaryInteger<T>
    {
        if (T.IsZero(value)) return default;
        int excess = BitsOf(value) - 64;
        ulong mantissa = ulong.CreateTruncating(excess > 0 ? ShiftRounded(value, excess) : value << -excess);
        bool hasCarried = mantissa == 0;
        return new LongDouble(isNegative, hasCarried ? 1UL << 63 : mantissa, exponent + excess + (hasCarried ? 1 : 0));
    }

    private static T ShiftRounded<T>(T value, int bits) where T : IBinaryInteger<T>
    {
        if (bits == 0) return value;
        T kept = value >> bits, lost = value - (kept << bits), half = T.One << (bits - 1);
        return lost > half || (lost == half && T.IsOddInteger(kept)) ? kept + T.One : kept;
    }
}
