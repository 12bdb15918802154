using Cluster.Server.Http.Serving;

namespace Cluster.Server.Api.Health;

/// <summary>The names appear in the API and in metrics, so none may change. docs/operations/alarms.md lists them.</summary>
internal enum AlarmKind
{
    NodeDown,
    NoLeader,
    ReplicaOut,
    FewCopies,
    CutLink,
    OlderRelease,
    NotReady,
    DiskFull,
    DiskUnfit,
    Memory,
    LongCommand,
    Clock,
    CertificateExpires,
    CertificateUntrusted,
    ReplicaStopped,
    Diverged,
    MergeFailed,
    Damaged,
    RecordsLost,
    Archive,
    ArchiveOff,
    Unrestorable,
    TestRestore,
    WritesStopped,
    Heartbeat,
    SlotAtRisk,
    SlotLost,
    Database,
    Bucket,
    Settings,
    File,
    Failure,
}

/// <summary>A line of `cluster status`, and what ends it.</summary>
/// <param name="Remedy">Commands are in backticks, with the real names filled in.</param>
/// <param name="Kind">A text, because a later release may have more kinds. An older one sends none.</param>
internal sealed record Alarm(string Text, string Remedy, string? Kind = null)
{
    public static Alarm Of(AlarmKind kind, string text, string remedy) => new(text, remedy, ApiJson.NameOf(kind));

    /// <summary>One for all of those shards; none without shards.</summary>
    public static Alarm[] OfShards(AlarmKind kind, string problem, IEnumerable<int> shards, string remedy) =>
        ShardList.Before(problem, shards) is { } text ? [Of(kind, text, remedy)] : [];
}
