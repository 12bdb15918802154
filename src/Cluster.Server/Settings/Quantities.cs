using System.Globalization;
using Akka.Configuration.Hocon;

namespace Cluster.Server.Settings;

/// <summary>
/// Parses durations and sizes in Akka's units; null if invalid. Akka itself reads "1,5" as 15 ms and lets sizes overflow.
/// </summary>
internal static class Quantities
{
    public static TimeSpan? Duration(string text)
    {
        var (number, unit) = Split(text);
        double ticks = unit switch
        {
            "d" or "day" or "days" => TimeSpan.TicksPerDay,
            "h" or "hour" or "hours" => TimeSpan.TicksPerHour,
            "m" or "minute" or "minutes" => TimeSpan.TicksPerMinute,
            "s" or "second" or "seconds" => TimeSpan.TicksPerSecond,
            "" or "ms" or "milli" or "millis" or "millisecond" or "milliseconds" => TimeSpan.TicksPerMillisecond,
            "micro" or "micros" or "microsecond" or "microseconds" => TimeSpan.TicksPerMicrosecond,
            "ns" or "nano" or "nanos" or "nanosecond" or "nanoseconds" => 1.0 / TimeSpan.NanosecondsPerTick,
            _ => double.PositiveInfinity,
        };
        return double.TryParse(number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double count)
            && number[0] != '.' && count * ticks < long.MaxValue
            ? TimeSpan.FromTicks((long)Math.Round(count * ticks))
            : null;
    }

    public static long? Size(string text)
    {
        var (number, unit) = Split(text);
        if (!long.TryParse(number, CultureInfo.InvariantCulture, out long count)) return null;
        try
        {
            return checked(count * new HoconValue { Values = { new HoconLiteral { Value = "1" + unit } } }.GetByteSize());
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            return null;
        }
    }

    /// <summary>In the largest unit that loses nothing.</summary>
    public static string TextOf(TimeSpan time) => time == TimeSpan.Zero ? "0s" : InLargestUnit(
        time.Ticks, (TimeSpan.TicksPerDay, "d"), (TimeSpan.TicksPerHour, "h"), (TimeSpan.TicksPerMinute, "m"),
        (TimeSpan.TicksPerSecond, "s"), (TimeSpan.TicksPerMillisecond, "ms"), (1, "00ns"));

    /// <inheritdoc cref="TextOf(TimeSpan)"/>
    public static string TextOf(long bytes) =>
        bytes == 0 ? "0" : InLargestUnit(bytes, (1L << 30, "GiB"), (1L << 20, "MiB"), (1L << 10, "KiB"), (1, "B"));

    private static string InLargestUnit(long count, params (long Size, string Name)[] units)
    {
        var (size, name) = units.First(unit => count % unit.Size == 0);
        return (count / size).ToString(CultureInfo.InvariantCulture) + name;
    }

    private static (string Number, string Unit) Split(string text)
    {
        int end = text.AsSpan().LastIndexOfAnyInRange('0', '9') + 1;
        return (text[..end], text[end..].Trim());
    }
}
