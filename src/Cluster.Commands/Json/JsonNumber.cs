using System.Globalization;

namespace Cluster.Commands.Json;

/// <summary>An integer that fits in 64 bits, with or without a sign, or else a double.</summary>
internal readonly record struct JsonNumber(Int128? Integer, double Real)
{
    /// <summary>A double keeps every decimal number of that many digits.</summary>
    private const int ExactDigits = 15;

    /// <summary>A number whose point lies this far from its first digit is written without an exponent.</summary>
    private const int PointMin = -4, PointMax = 16;

    private const int BytesMax = 40;

    /// <param name="text">A valid number of JSON.</param>
    public static JsonNumber Parse(ReadOnlySpan<byte> text) =>
        !text.SequenceEqual("-0"u8) && Int128.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var integer)
            ? Of(integer)
            : Of(double.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture));

    /// <summary>True for most valid numbers that <see cref="AppendTo"/> would write as they are.</summary>
    public static bool IsCanonical(ReadOnlySpan<byte> text)
    {
        if (text.Length > ExactDigits || text.ContainsAny((byte)'e', (byte)'E')) return false;
        if (!text.Contains((byte)'.')) return !text.SequenceEqual("-0"u8);
        return (text[^1] != '0' || text[^2] == '.') && !text.TrimStart((byte)'-').StartsWith("0.0000"u8);
    }

    public static JsonNumber Add(JsonNumber left, JsonNumber right) =>
        left.Integer + right.Integer is { } sum ? Of(sum) : Of(left.Real + right.Real);

    public static JsonNumber Multiply(JsonNumber left, JsonNumber right) =>
        Math.Abs(left.Real * right.Real) < 1e30 && left.Integer * right.Integer is { } product ? Of(product) : Of(left.Real * right.Real);

    public static JsonNumber Power(JsonNumber left, JsonNumber right)
    {
        double power = Math.Pow(left.Real, right.Real);
        if (left.Integer is not { } number || right.Integer is null || right.Real < 0 || Math.Abs(power) > 1e30) return Of(power);
        return Of(Math.Abs(left.Real) <= 1 ? (Int128)power : (Int128)System.Numerics.BigInteger.Pow(number, (int)right.Real));
    }

    public static JsonNumber Of(double real) => new(null, real);

    public static JsonNumber Of(Int128 integer) =>
        new(integer >= long.MinValue && integer <= ulong.MaxValue ? integer : null, (double)integer);

    public int CompareTo(JsonNumber other) =>
        Integer is { } ours && other.Integer is { } theirs ? ours.CompareTo(theirs) : Real.CompareTo(other.Real);

    /// <summary>A double must be finite. It gets the fewest digits that give it back, and always a point or an exponent.</summary>
    public void AppendTo(ByteBuffer to)
    {
        Span<byte> text = stackalloc byte[BytesMax];
        if (Integer is { } integer)
        {
            integer.TryFormat(text, out int written, provider: CultureInfo.InvariantCulture);
            to.Append(text[..written]);
            return;
        }

        if (double.IsNegative(Real)) to.Append((byte)'-');
        var digits = DigitsOf(Math.Abs(Real), text, out int point);
        if (digits.IsEmpty) to.Append("0.0"u8);
        else if (point is < PointMin or > PointMax) AppendWithExponent(to, digits, point - 1);
        else if (point <= 0)
        {
            to.Append("0."u8);
            to.Reserve(-point).Fill((byte)'0');
            to.Append(digits);
        }
        else
        {
            to.Append(digits[..Math.Min(point, digits.Length)]);
            to.Reserve(Math.Max(0, point - digits.Length)).Fill((byte)'0');
            to.Append((byte)'.');
            to.Append(point < digits.Length ? digits[point..] : "0"u8);
        }
    }

    /// <summary>The digits without zeros at either end. The number is 0.digits times 10 to the power of the point.</summary>
    private static ReadOnlySpan<byte> DigitsOf(double real, Span<byte> text, out int point)
    {
        real.TryFormat(text, out int length, "R", CultureInfo.InvariantCulture);
        text = text[..length];
        int mark = text.IndexOf((byte)'E');
        point = mark < 0 ? 0 : int.Parse(text[(mark + 1)..], CultureInfo.InvariantCulture);
        if (mark >= 0) text = text[..mark];
        int dot = text.IndexOf((byte)'.');
        point += dot < 0 ? text.Length : dot;
        if (dot >= 0)
        {
            text[(dot + 1)..].CopyTo(text[dot..]);
            text = text[..^1];
        }

        var digits = text.TrimStart((byte)'0');
        point -= text.Length - digits.Length;
        return digits.TrimEnd((byte)'0');
    }

    private static void AppendWithExponent(ByteBuffer to, ReadOnlySpan<byte> digits, int exponent)
    {
        to.Append(digits[0]);
        if (digits.Length > 1) to.Append((byte)'.');
        to.Append(digits[1..]);
        to.Append((byte)'e');
        to.Advance(StrictInteger.Format(exponent, to.GetSpan(StrictInteger.LengthMax)));
    }
}
