using Cluster.Actors.Archive;
using Cluster.Archive.Upload;
using Cluster.Server.Http;

namespace Cluster.Server.Api.Metrics;

/// <summary>Archiver metrics. Only shards that this node leads have samples.</summary>
internal static class ArchiveMetrics
{
    public static void Write(MetricWriter to, ArchiveContext archive)
    {
        var (report, counters) = (archive.Report, archive.Archiver.Counters);
        to.Gauge("cluster_archive_well", "1 while everything that this node leads is archived and nothing fails.")
            .Sample(report.IsWell ? 1 : 0);
        var restorable = to.Gauge("cluster_archive_restorable_timestamp_seconds",
            "The latest moment that the store can restore, by this leader's last check; 0: none.");
        if (report.Restorable is { } check) restorable.Sample((check.Through ?? 0) / 1e6);
        var verified = to.Gauge("cluster_archive_verified_timestamp_seconds",
            "When the contents of the shards that this node leads were last read back; 0: not all have been.");
        if (report.Shards.Count > 0) verified.Sample(archive.VerifiedAt / 1e6);
        var requests = to.Counter("cluster_archive_requests_total", "The archiver's requests to the store.");
        var (puts, lists, gets, deletes) = archive.Archiver.Requests;
        foreach (var (kind, count) in new[] { ("put", puts), ("list", lists), ("get", gets), ("delete", deletes) })
            requests.Sample("kind", kind, count);
        to.Counter("cluster_archive_verified_bytes_total", "Bytes that this node has downloaded to compare their hashes.")
            .Sample(archive.Archiver.VerifiedBytes);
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
        to.Histogram("cluster_archive_lag_seconds", "Age of the oldest record of each tail when it was archived.", counters.Lags);
    }

    private static void Shards(MetricWriter to, ArchiveReport report, string name, string help, Func<ShardArchiveStatus, double> value)
    {
        var gauge = to.Gauge(name, help);
        foreach (var shard in report.Shards) gauge.Sample("shard", shard.Shard, value(shard));
    }
}
