namespace Cluster.Server.Settings;

/// <summary>A duration without a unit means milliseconds. It is refused where it was clearly meant otherwise and would do harm.</summary>
internal static class BareDurations
{
    public static bool IsMistake(string key, TimeSpan value) => key switch
    {
        // 7 (days), 168 (hours) and 604800 (seconds) are mistakes. 600000 is ten minutes.
        "cluster.archive.keep-for" => value < TimeSpan.FromDays(1) && value.Ticks % (10 * TimeSpan.TicksPerSecond) != 0,
        "cluster.archive.snapshot-interval" or "cluster.archive.segment-age" or "cluster.archive.test-restore-interval"
            or "cluster.archive.verify-interval"
            or "cluster.slots.max-idle" or "cluster.replace-after" or "cluster.keep-retired-shards" => value < TimeSpan.FromSeconds(1),
        _ => false,
    };
}
