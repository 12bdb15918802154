using System.Globalization;

namespace Cluster.Sqlite.Replication;

/// <summary>Durations as Litestream writes them: "500ms", "1h30m", "1.5s", "0". Days ("7d") are accepted too.</summary>
internal static class GoDuration
{
    public static bool TryParse(string text, out TimeSpan duration)
    {
        duration = default;
        var rest = text.ToLowerInvariant().AsSpan().Trim();
        if (rest is "0") return true;
        double ticks = 0;
        do
        {
            int digits = rest.IndexOfAnyExcept("0123456789.");
            if (digits <= 0 || !double.TryParse(rest[..digits], CultureInfo.InvariantCulture, out double count)) return false;
            rest = rest[digits..];
            int letters = rest.IndexOfAnyInRange('0', '9') is >= 0 and var next ? next : rest.Length;
            ticks += count * TicksOf(rest[..letters].Trim());
            rest = rest[letters..];
        }
        while (!rest.IsEmpty);

        // Go's limit is 292 years.
        if (double.IsNaN(ticks) || ticks > long.MaxValue / TimeSpan.NanosecondsPerTick) return false;
        duration = TimeSpan.FromTicks((long)Math.Round(ticks));
        return true;
    }

    private static double TicksOf(ReadOnlySpan<char> unit) => unit switch
    {
        "ns" => 1.0 / TimeSpan.NanosecondsPerTick,
        "us" or "µs" or "μs" => TimeSpan.TicksPerMicrosecond,
        "ms" => TimeSpan.TicksPerMillisecond,
        "s" => TimeSpan.TicksPerSecond,
        "m" => TimeSpan.TicksPerMinute,
        "h" => TimeSpan.TicksPerHour,
        "d" => TimeSpan.TicksPerDay,
        _ => double.NaN,
    };
}
