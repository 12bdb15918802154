namespace Cluster.Sqlite.Client.Tests;

/// <summary>What the comparisons of two providers share.</summary>
internal static class SideBySide
{
    public static readonly object?[] Values =
    [
        null, DBNull.Value, true, (byte)200, (short)-3, 7, long.MinValue, ulong.MaxValue, DayOfWeek.Friday, 0.1f, 0.1 + 0.2, -0.0, 2.0,
        double.Epsilon, double.MaxValue, double.NegativeInfinity, double.NaN, 1.50m, decimal.MinValue, 'x', "", "12abc", "a\0b", "\ud800",
        "é\"\\😀'; --", Array.Empty<byte>(), new byte[] { 0, 255, 1, 2 }, Guid.Parse("0f8fad5b-d9cb-469f-a165-70867728950e"),
        new DateTime(2024, 2, 29, 1, 2, 3, 450), new DateTimeOffset(2024, 2, 29, 1, 2, 3, TimeSpan.FromHours(2)), new DateOnly(2024, 2, 29),
        TimeSpan.FromHours(36.5), new Version(1, 0),
    ];

    public static string Outcome(Func<object?> work)
    {
        try
        {
            object? value = work();
            return $"{value?.GetType().Name} {(value is byte[] bytes ? Convert.ToHexString(bytes) : value)}";
        }
        catch (Microsoft.Data.Sqlite.SqliteException error)
        {
            return $"{error.SqliteErrorCode} {error.SqliteExtendedErrorCode} {error.Message}";
        }
        catch (Exception error)
        {
            return error.GetType().Name;
        }
    }
}
