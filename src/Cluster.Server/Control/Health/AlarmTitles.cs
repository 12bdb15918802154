using Cluster.Server.Http.Serving;

namespace Cluster.Server.Control.Health;

/// <summary>A few words for each kind of alarm.</summary>
internal static class AlarmTitles
{
    private static readonly Dictionary<string, string> ByName =
        Enum.GetValues<AlarmKind>().ToDictionary(kind => ApiJson.NameOf(kind), Of);

    /// <summary>Null for a kind that this release lacks.</summary>
    public static string? OfName(string? kind) => kind is null ? null : ByName.GetValueOrDefault(kind);

    public static string Of(AlarmKind kind) => kind switch
    {
        AlarmKind.NodeDown => "a node is down",
        AlarmKind.NoLeader => "a shard has no leader",
        AlarmKind.ReplicaOut => "a replica is out of service",
        AlarmKind.WritesRefused => "writes wait or fail",
        AlarmKind.Maxmemory => "maxmemory refuses writes",
        AlarmKind.FewCopies => "too few copies",
        AlarmKind.CutLink => "a link is cut",
        AlarmKind.NotReady => "a node is not ready",
        AlarmKind.DiskFull => "a disk is nearly full",
        AlarmKind.DiskUnfit => "a disk hangs or fails",
        AlarmKind.Memory => "memory is short",
        AlarmKind.LongCommand => "a command holds up its shard",
        AlarmKind.Clock => "a clock is wrong",
        AlarmKind.CertificateExpires => "a certificate needs renewal",
        AlarmKind.CertificateUntrusted => "a certificate is not trusted",
        AlarmKind.ReplicaStopped => "a replica has stopped",
        AlarmKind.Diverged => "a replica has diverged",
        AlarmKind.MergeFailed => "merging has failed",
        AlarmKind.Damaged => "files are damaged",
        AlarmKind.RecordsLost => "records are lost",
        AlarmKind.WritesLost => "writes may be lost",
        AlarmKind.Archive => "archiving is behind",
        AlarmKind.ArchiveOff => "archiving is off",
        AlarmKind.Unrestorable => "the archive cannot be restored",
        AlarmKind.TestRestore => "the test restore has failed",
        AlarmKind.WritesStopped => "writes wait for the archive",
        AlarmKind.Heartbeat => "the heartbeat fails",
        AlarmKind.SlotAtRisk => "a replication slot is at risk",
        AlarmKind.SlotLost => "a replication slot is lost",
        AlarmKind.Database => "a SQLite database is out of date",
        AlarmKind.Bucket => "a bucket is out of date",
        AlarmKind.Settings => "a setting needs attention",
        AlarmKind.File => "a file is not in force",
        AlarmKind.Failure => "background work fails",
        _ => throw new ArgumentOutOfRangeException(nameof(kind)),
    };
}
