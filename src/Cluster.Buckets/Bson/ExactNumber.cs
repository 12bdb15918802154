using System.Globalization;
using System.Numerics;
using MongoDB.Bson;

namespace Cluster.Buckets.Bson;

/// <summary>Coefficient × 10^Exponent. The BSON library has no arithmetic for Decimal128, and System.Decimal has fewer digits.</summary>
internal readonly record struct ExactNumber(BigInteger Coefficient, int Exponent)
{
    public const int DecimalDigits = 34;

    private static readonly double WholeDoubleMax = Math.ScaleB(1, 127);

    public int Digits => BigInteger.Abs(Coefficient).ToString(CultureInfo.InvariantCulture).Length;

    public static ExactNumber Of(BsonValue number) =>
        number.IsDecimal128 ? Parse(number.AsDecimal128.ToString()) : number.IsDouble ? Of(number.AsDouble) : new(number.ToInt64(), 0);

    /// <summary>A count or position in any type of number, clamped to ±int.MaxValue. Null if it is not whole.</summary>
    public static int? Whole(BsonValue value) =>
        value.IsNumeric && double.TryParse(value.ToString(), CultureInfo.InvariantCulture, out double number) && double.IsInteger(number)
            ? (int)Math.Clamp(number, -int.MaxValue, int.MaxValue)
            : null;

    /// <summary>A number's whole part. One that equals no 64-bit integer may count as 0.</summary>
    public static long Floor(BsonValue number)
    {
        if (number is BsonInt32 or BsonInt64) return number.ToInt64();
        bool fits = decimal.TryParse(number.ToString(), NumberStyles.Float, CultureInfo.InvariantCulture, out decimal value)
            && Math.Abs(value) <= long.MaxValue;
        return fits ? (long)value : 0;
    }

    /// <summary>A fraction stands for its shortest text, so that 0.1 in a JSON filter equals the decimal 0.1.</summary>
    public static ExactNumber Of(double number) => double.IsInteger(number) && Math.Abs(number) <= WholeDoubleMax
        ? new(new BigInteger(number), 0)
        : Parse(number.ToString(CultureInfo.InvariantCulture));

    /// <exception cref="OverflowException">The text is NaN or an infinity.</exception>
    public static ExactNumber Parse(string text)
    {
        if (!char.IsAsciiDigit(text[^1])) throw new OverflowException();
        string[] parts = text.Split('E');
        int decimals = parts[0].IndexOf('.') is >= 0 and var point ? parts[0].Length - point - 1 : 0;
        int exponent = parts is [_, var power] ? int.Parse(power, CultureInfo.InvariantCulture) : 0;
        return new(BigInteger.Parse(parts[0].Replace(".", ""), CultureInfo.InvariantCulture), exponent - decimals);
    }

    public ExactNumber Add(ExactNumber other, int sign)
    {
        int exponent = Math.Min(Exponent, other.Exponent);
        return new(InUnitsOf(exponent).Whole + sign * other.InUnitsOf(exponent).Whole, exponent);
    }

    /// <summary>Divides by a power of ten, toward zero. The rest is a part of the coefficient.</summary>
    public (BigInteger Whole, BigInteger Left) InUnitsOf(int exponent) => exponent <= Exponent
        ? (Coefficient * BigInteger.Pow(10, Exponent - exponent), BigInteger.Zero)
        : BigInteger.DivRem(Coefficient, BigInteger.Pow(10, exponent - Exponent));

    /// <summary>Rounds half to even, as IEEE 754 does.</summary>
    public Decimal128 ToDecimal128()
    {
        int excess = Math.Max(0, Digits - DecimalDigits);
        var (whole, left) = InUnitsOf(Exponent + excess);
        if ((2 * BigInteger.Abs(left)).CompareTo(BigInteger.Pow(10, excess)) >= (whole.IsEven ? 1 : 0)) whole += left.Sign;
        return Decimal128.TryParse(FormattableString.Invariant($"{whole}E{Exponent + excess}"), out var result)
            ? result
            : throw new OverflowException();
    }
}
