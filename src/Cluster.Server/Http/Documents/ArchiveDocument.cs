using System.Runtime.InteropServices;
using Cluster.Actors.Archive;
using Cluster.Archive.Layout;
using Cluster.ObjectStores.Stores;
using Cluster.Server.Http.Serving;

namespace Cluster.Server.Http.Documents;

/// <summary>The /api/archive document.</summary>
/// <param name="ShardCount">Without the meta shard.</param>
internal sealed record ArchiveDocument(ArchiveDocument.NodeRow[] Nodes, int? ShardCount = null, string? Warning = null)
{
    /// <summary>The state of a node that does not answer. Its row has no other fields.</summary>
    public const string Silent = "silent";

    /// <summary>The state of a node whose uploads work, but which has found that a restore would not.</summary>
    public const string Unrestorable = "unrestorable";

    public sealed record NodeRow(
        string Node, string State, string? Address = null, double? LastLagSeconds = null, long? Tails = null, long? MergedTails = null,
        long? Segments = null, long? Snapshots = null, long? Bytes = null, long? Failures = null, long? UploadBytesPerSecond = null,
        string[]? Problems = null, ShardRow[]? Shards = null, BackupStatus? Backup = null, StoreRequests? MonthlyRequests = null,
        long? MonthlyCheckBytes = null)
        : IWritesNulls
    {
        public bool WritesNull(string field) => field == "address" && State != Silent;
    }

    /// <param name="NeedsEarlierKey">Present while its latest state needs objects of other recipients than the present ones.</param>
    public sealed record ShardRow(
        int Shard, string Name, string State, long ArchivedLsn, [Optional] string? ArchivedDigest,
        long ArchivedTime, long CommittedLsn, long SegmentsLsn, long GapRecords, long GapBytes, double GapSeconds,
        long HeldBytes, long NewestSnapshot, string? Problem, bool? NeedsEarlierKey = null);

    public static NodeRow RowOf(string node, ArchiveContext? archive)
    {
        var (report, counters) = (archive?.Report ?? ArchiveReport.None, archive?.Archiver.Counters);
        var shards = report.Shards.Select(shard => new ShardRow(
            shard.Shard, ArchiveNames.Shard(shard.Shard), ApiJson.NameOf(shard.State), shard.Archived.Value, $"{shard.ArchivedDigest:x16}",
            shard.ArchivedTime, shard.Committed.Value, shard.Segments.Value, shard.GapRecords, shard.GapBytes, shard.GapAge.TotalSeconds,
            shard.HeldBytes, shard.NewestSnapshot, shard.Problem, shard.HasOtherRecipients ? true : null));
        return new(
            node, StateOf(archive, report), report.Address, counters?.LastLag.TotalSeconds, counters?.Tails, counters?.MergedTails,
            counters?.Segments, counters?.Snapshots, counters?.Bytes, counters?.Failures, archive?.Archiver.UploadBytesPerSecond,
            [.. report.Failures, .. ObstaclesOf(archive, report)], [.. shards], BackupStatus.Of(archive), report.MonthlyRequests,
            report.MonthlyCheckBytes);
    }

    /// <summary>A node is behind while a shard is finding its position, needs a snapshot or has a problem.</summary>
    public static string StateOf(ArchiveContext? archive, ArchiveReport report) =>
        archive is null ? "off"
        : report.IsExcluded ? "excluded"
        : report.Failures.Count > 0 ? "failing"
        : report.Address is null ? "starting"
        : ObstaclesOf(archive, report).Any() ? Unrestorable
        : report.IsWell ? "archiving" : "behind";

    /// <summary>What the check or the test restore has found.</summary>
    public static IEnumerable<string> ObstaclesOf(ArchiveContext? archive, ArchiveReport report)
    {
        if (report.Restorable?.Problem is { } problem) yield return $"the archive cannot restore the cluster: {problem}";
        if (archive?.TestRestoreFailure is { } failure) yield return $"the test restore has failed: {failure}";
    }
}
