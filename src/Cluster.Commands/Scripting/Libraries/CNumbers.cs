namespace Cluster.Commands.Scripting.Libraries;

/// <summary>Casts of doubles to integers, with the results that Redis has on x64.</summary>
internal static class CNumbers
{
    private const double Int64Limit = 9223372036854775808.0;

    public static bool IsInt64(double value) => value is >= -Int64Limit and < Int64Limit && double.IsInteger(value);

    public static long ToInt64(double value) => Math.Abs(value) < Int64Limit ? (long)value : long.MinValue;

    /// <summary>The bits of a signed or unsigned 64-bit integer.</summary>
    public static long ToBits(double value) => value >= Int64Limit ? (long)(ulong)value : ToInt64(value);
}
