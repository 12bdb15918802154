using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Cluster.Actors.Archive;
using Cluster.Node.Resp;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Upload;

namespace Cluster.Node.Http;

/// <summary>A node's archive status as JSON. Fields may be added but never changed.</summary>
internal static class ArchiveJson
{
    public static void Write(RespServices resp, IBufferWriter<byte> to)
    {
        using var json = new Utf8JsonWriter(to);
        var archive = resp.Backend?.Archive;
        var report = archive?.Report ?? ArchiveReport.None;
        json.WriteStartObject();
        json.WriteString("node", resp.NodeName);
        json.WriteString("state", StateOf(archive, report));
        json.WriteString("address", report.Address);
        if (archive is not null)
        {
            var counters = archive.Archiver.Counters;
            json.WriteNumber("lastLagSeconds", counters.LastLag.TotalSeconds);
            json.WriteNumber("tails", counters.Tails);
            json.WriteNumber("mergedTails", counters.MergedTails);
            json.WriteNumber("segments", counters.Segments);
            json.WriteNumber("snapshots", counters.Snapshots);
            json.WriteNumber("bytes", counters.Bytes);
            json.WriteNumber("failures", counters.Failures);
            if (archive.Archiver.UploadBytesPerSecond is { } speed) json.WriteNumber("uploadBytesPerSecond", speed);
        }

        json.WriteStartArray("problems");
        foreach (string failure in report.Failures) json.WriteStringValue(failure);
        json.WriteEndArray();
        json.WriteStartArray("shards");
        foreach (var shard in report.Shards) Shard(json, shard);
        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <summary>
    /// off, starting, excluded, failing, behind (a shard is finding its position, needs a snapshot or has a problem) or archiving.
    /// </summary>
    public static string StateOf(ArchiveContext? archive, ArchiveReport report) =>
        archive is null ? "off"
        : report.IsExcluded ? "excluded"
        : report.Failures.Count > 0 ? "failing"
        : report.Address is null ? "starting"
        : report.IsWell ? "archiving"
        : "behind";

    public static string NameOf(ShardArchiveState state) => state switch
    {
        ShardArchiveState.Looking => "looking",
        ShardArchiveState.NeedsSnapshot => "needs-snapshot",
        _ => "archiving",
    };

    private static void Shard(Utf8JsonWriter json, ShardArchiveStatus shard)
    {
        json.WriteStartObject();
        json.WriteNumber("shard", shard.Shard);
        json.WriteString("name", ArchiveNames.Shard(shard.Shard));
        json.WriteString("state", NameOf(shard.State));
        json.WriteNumber("archivedLsn", shard.Archived.Value);
        json.WriteString("archivedDigest", shard.ArchivedDigest.ToString("x16", CultureInfo.InvariantCulture));
        json.WriteNumber("archivedTime", shard.ArchivedTime);
        json.WriteNumber("committedLsn", shard.Committed.Value);
        json.WriteNumber("segmentsLsn", shard.Segments.Value);
        json.WriteNumber("gapRecords", shard.GapRecords);
        json.WriteNumber("gapBytes", shard.GapBytes);
        json.WriteNumber("gapSeconds", shard.GapAge.TotalSeconds);
        json.WriteNumber("heldBytes", shard.HeldBytes);
        json.WriteNumber("newestSnapshot", shard.NewestSnapshot);
        json.WriteString("problem", shard.Problem);
        json.WriteEndObject();
    }
}
