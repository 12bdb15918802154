namespace Cluster.Server.Settings;

/// <summary>A duration without a unit means milliseconds. It is refused where it was clearly meant otherwise and would do harm.</summary>
internal static class BareDurations
{
    public static bool IsBelowSecond(TimeSpan value) => value < TimeSpan.FromSeconds(1);

    /// <summary>For a retention. 7 (days), 168 (hours) and 604800 (seconds) are mistakes. 600000 is ten minutes.</summary>
    public static bool LooksLikeOtherUnit(TimeSpan value) =>
        value < TimeSpan.FromDays(1) && value.Ticks % (10 * TimeSpan.TicksPerSecond) != 0;
}
