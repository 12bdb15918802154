using System.Globalization;
using System.Text;
using Cluster.Actors.Archive;
using Cluster.Archive.Layout;
using Cluster.Server.Http.Serving;

namespace Cluster.Server.Http.Documents;

/// <summary>A node's archive status in INFO format: one line per field and per shard.</summary>
internal static class ArchiveText
{
    public static string Write(ArchiveContext? archive)
    {
        var report = archive?.Report ?? ArchiveReport.None;
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"archive_state:{ArchiveDocument.StateOf(archive, report)}\r\n");
        if (archive is null) return text.ToString();
        var counters = archive.Archiver.Counters;
        text.Append(
            CultureInfo.InvariantCulture,
            $"archive_address:{report.Address}\r\narchive_last_lag_ms:{counters.LastLag.TotalMilliseconds:F0}\r\n");
        text.Append(
            CultureInfo.InvariantCulture,
            $"archive_tails:{counters.Tails}\r\narchive_segments:{counters.Segments}\r\narchive_snapshots:{counters.Snapshots}\r\n");
        text.Append(CultureInfo.InvariantCulture, $"archive_bytes:{counters.Bytes}\r\narchive_failures:{counters.Failures}\r\n");
        if (archive.Archiver.UploadBytesPerSecond is { } speed)
            text.Append(CultureInfo.InvariantCulture, $"archive_upload_bytes_per_second:{speed}\r\n");
        if (BackupStatus.Of(archive)?.RestorableTo is { } moment)
            text.Append(CultureInfo.InvariantCulture, $"archive_restorable_to:{moment}\r\n");
        foreach (string failure in report.Failures.Concat(ArchiveDocument.ObstaclesOf(archive, report)))
            text.Append(CultureInfo.InvariantCulture, $"archive_problem:{failure.ReplaceLineEndings(" ")}\r\n");
        foreach (var shard in report.Shards)
        {
            text.Append(CultureInfo.InvariantCulture, $"{ArchiveNames.Shard(shard.Shard)}:state={ApiJson.NameOf(shard.State)},"
                + $"lsn={shard.Archived},segments={shard.Segments},gap_records={shard.GapRecords},");
            text.Append(
                CultureInfo.InvariantCulture,
                $"gap_bytes={shard.GapBytes},gap_seconds={shard.GapAge.TotalSeconds:F1},held_bytes={shard.HeldBytes}");
            if (shard.Problem is { } problem) text.Append(CultureInfo.InvariantCulture, $",problem={problem.ReplaceLineEndings(" ")}");
            text.Append("\r\n");
        }

        return text.ToString();
    }
}
