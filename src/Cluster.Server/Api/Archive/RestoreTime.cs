using System.Globalization;
using Cluster.Server.Resources;

namespace Cluster.Server.Api.Archive;

/// <summary>Parses times with microsecond precision.</summary>
internal static class RestoreTime
{
    /// <summary>Returns µs since 1970.</summary>
    /// <exception cref="NodeRefusedException">The text is not a time, or has no time zone.</exception>
    public static long Parse(string text, string option = "--time")
    {
        if (text.Length > 12 && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long microseconds))
            return microseconds;
        bool hasZone = text.EndsWith('Z') || (text.Length > 6 && text[^6] is '+' or '-' && text[^3] == ':');
        if (hasZone && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time))
            return (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        throw new NodeRefusedException($"{option}: expected a time with its zone, such as 2026-01-31T09:15:00.123456Z or "
            + $"2026-01-31T10:15:00+01:00, or µs since 1970, got '{text}'");
    }
}
