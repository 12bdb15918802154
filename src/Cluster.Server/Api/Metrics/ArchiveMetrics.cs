using Cluster.Actors.Archive;
using Cluster.Server.Http;
using Cluster.Storage.Archive.Upload;

namespace Cluster.Server.Api.Metrics;

/// <summary>Archiver metrics. Only shards that this node leads have samples.</summary>
internal static class ArchiveMetrics
{
    public static void Write(MetricWriter to, ArchiveContext archive)
    {
        var (report, counters) = (archive.Report, archive.Archiver.Counters);
        to.Gauge("cluster_archive_well", "1 while everything that this node leads is archived and nothing fails.")
            .Sample(report.IsWell ? 1 : 0);
        Shards(to, report, "cluster_archive_lsn", "Newest record in the archive.", static shard => shard.Archived.Value);
        Shards(to, report, "cluster_archive_segments_lsn", "Newest record that is archived in a whole segment.",
            static shard => shard.Segments.Value);
        Shards(to, report, "cluster_archive_gap_records", "Committed records that are not archived.", static shard => shard.GapRecords);
        Shards(to, report, "cluster_archive_gap_bytes",
            "Approximate size of the committed records that are not archived.", static shard => shard.GapBytes);
        Shards(to, report, "cluster_archive_gap_seconds", "Age of the oldest committed record that is not archived.",
            static shard => shard.GapAge.TotalSeconds);
        Shards(to, report, "cluster_archive_held_bytes", "Log that is kept because it is not archived in whole segments.",
            static shard => shard.HeldBytes);
        to.Counter("cluster_archive_tails_total", "Log tail objects archived.").Sample(counters.Tails);
        to.Counter("cluster_archive_segments_total", "Segments that were archived.").Sample(counters.Segments);
        to.Counter("cluster_archive_snapshots_total", "Snapshots that were archived.").Sample(counters.Snapshots);
        to.Counter("cluster_archive_bytes_total", "Bytes that were archived, as stored.").Sample(counters.Bytes);
        to.Counter("cluster_archive_failures_total", "Archiver rounds that failed and were retried.").Sample(counters.Failures);
        var lags = counters.Lags;
        to.Histogram("cluster_archive_lag_seconds", "Age of the oldest record of each tail when it was archived.", lags);
        var classes = to.Counter("cluster_archive_lag_total", "Older form of cluster_archive_lag_seconds: buckets in ms, not cumulative.");
        for (int i = 0; i < lags.BoundsMicros.Length; i++) classes.Sample("ms", lags.BoundsMicros[i] / 1000, lags.CountOf(i));
        classes.Sample("ms", "+Inf", lags.CountOf(lags.BoundsMicros.Length));
    }

    private static void Shards(MetricWriter to, ArchiveReport report, string name, string help, Func<ShardArchiveStatus, double> value)
    {
        var gauge = to.Gauge(name, help);
        foreach (var shard in report.Shards) gauge.Sample("shard", shard.Shard, value(shard));
    }
}
