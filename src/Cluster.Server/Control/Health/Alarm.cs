using Cluster.Server.Http.Serving;

namespace Cluster.Server.Control.Health;

/// <summary>
/// The names appear in the API and in metrics, so none may change. Each summary says what the alarm means, and each remark what ends it.
/// docs/reference/alarms.md is generated from them.
/// </summary>
internal enum AlarmKind
{
    /// <summary>No other node reaches the named node.</summary>
    /// <remarks>Start it, or drain and forget it. Add a node first if none can take its replicas.</remarks>
    NodeDown,

    /// <summary>A data shard or the meta shard has no leader.</summary>
    /// <remarks>Start the missing nodes, or recover. See docs/operations/repair.md.</remarks>
    NoLeader,

    /// <summary>A replica is not in service.</summary>
    /// <remarks>Start its node, give it room, or wait for it. See docs/operations/monitoring.md.</remarks>
    ReplicaOut,

    /// <summary>A shard has a leader, but takes no writes. The text has the cause.</summary>
    /// <remarks>Follow the other alarms, or relax `commit-policy`.</remarks>
    WritesRefused,

    /// <summary>The data is at `maxmemory`, and nothing can be evicted. Commands that add data fail.</summary>
    /// <remarks>Delete keys, or change the limit or its policy. See docs/redis/eviction.md.</remarks>
    Maxmemory,

    /// <summary>A shard has fewer voters than configured.</summary>
    /// <remarks>Add a node, cancel the drain, rebalance, or lower `CLUSTER REPLICAS`.</remarks>
    FewCopies,

    /// <summary>Two running nodes have no link.</summary>
    /// <remarks>Fix the network or their certificates. See docs/operations/nodes.md.</remarks>
    CutLink,

    /// <summary>A node starts, rebuilds its databases, stops or has no cluster.</summary>
    /// <remarks>Wait. Start its seed nodes, and a majority.</remarks>
    NotReady,

    /// <summary>A node rejects writes.</summary>
    /// <remarks>Free some space. See docs/operations/repair.md.</remarks>
    DiskFull,

    /// <summary>A test write hangs or fails.</summary>
    /// <remarks>Check the disk. If it is broken, replace the node. See docs/operations/repair.md.</remarks>
    DiskUnfit,

    /// <summary>Memory is short.</summary>
    /// <remarks>Delete keys, or add memory. See docs/operations/sizing.md.</remarks>
    Memory,

    /// <summary>The named command has held its shard for 2 s.</summary>
    /// <remarks>Wait, or send `SCRIPT KILL`. See docs/operations/sizing.md.</remarks>
    LongCommand,

    /// <summary>A wall clock disagrees with the others.</summary>
    /// <remarks>Set it.</remarks>
    Clock,

    /// <summary>A node's certificate ends within 7 days, or is not valid yet.</summary>
    /// <remarks>Renew it. See docs/operations/security.md.</remarks>
    CertificateExpires,

    /// <summary>Other nodes or strict clients refuse a node's certificate.</summary>
    /// <remarks>Replace it or its authority, or set `cluster.tls.authority`.</remarks>
    CertificateUntrusted,

    /// <summary>A replica has stopped after an error.</summary>
    /// <remarks>Fix the cause in the log, and restart the node. See docs/operations/repair.md.</remarks>
    ReplicaStopped,

    /// <summary>A replica's log differs from the leader's.</summary>
    /// <remarks>Move its folder away. See docs/operations/repair.md.</remarks>
    Diverged,

    /// <summary>The shard serves, but its disk fills.</summary>
    /// <remarks>Fix the cause in the log, and restart the node.</remarks>
    MergeFailed,

    /// <summary>Files wait for their repair.</summary>
    /// <remarks>Keep the other nodes running, or delete the lost keys. See docs/operations/repair.md.</remarks>
    Damaged,

    /// <summary>A shard cannot elect a leader.</summary>
    /// <remarks>Take the steps in its text. See docs/operations/repair.md.</remarks>
    RecordsLost,

    /// <summary>A single node may lack its last writes before a crash.</summary>
    /// <remarks>Restore or repeat them, and delete the named file.</remarks>
    WritesLost,

    /// <summary>Uploads have failed or been behind for 10 s.</summary>
    /// <remarks>Fix the named cause, then run `archive snapshot`.</remarks>
    Archive,

    /// <summary>A leader has no archive, but keeps its log for one.</summary>
    /// <remarks>Set `url`, or turn it off. See docs/operations/backup.md.</remarks>
    ArchiveOff,

    /// <summary>The store cannot restore the latest state.</summary>
    /// <remarks>Fix the cause, and take a snapshot. See docs/operations/backup.md.</remarks>
    Unrestorable,

    /// <summary>The last test restore has failed.</summary>
    /// <remarks>Put damaged objects back, or take a snapshot.</remarks>
    TestRestore,

    /// <summary>Too much log waits for the archive.</summary>
    /// <remarks>Fix the named cause, then run `archive snapshot`.</remarks>
    WritesStopped,

    /// <summary>`heartbeat-url` fails. Archiving goes on.</summary>
    /// <remarks>Fix the monitor.</remarks>
    Heartbeat,

    /// <summary>A slot nears a limit, or fills the disk.</summary>
    /// <remarks>Start its consumer, or drop it. See docs/operations/feed.md.</remarks>
    SlotAtRisk,

    /// <summary>A slot has passed a limit.</summary>
    /// <remarks>Drop it.</remarks>
    SlotLost,

    /// <summary>A node cannot update its files of a SQLite database.</summary>
    /// <remarks>Fix the named cause.</remarks>
    Database,

    /// <summary>A node cannot update its copy of a bucket.</summary>
    /// <remarks>Fix the named cause.</remarks>
    Bucket,

    /// <summary>A node lacks a protection, or could not start again.</summary>
    /// <remarks>Follow its remedy. See docs/operations/upgrading.md.</remarks>
    Settings,

    /// <summary>The file of users, secrets or the certificate is missing or invalid.</summary>
    /// <remarks>Correct it before the node's next start.</remarks>
    File,

    /// <summary>Other work keeps failing, such as the scrub or saving the node's state.</summary>
    /// <remarks>Fix the named cause. The node tries again.</remarks>
    Failure,
}

/// <summary>A line of `cluster status`, and what ends it.</summary>
/// <param name="Remedy">Commands are in backticks, with the real names filled in.</param>
/// <param name="Kind">A text, because a later release may have more kinds. An older one sends none.</param>
/// <param name="Title">The same for all alarms of that kind. Release 0.6.0 sends none.</param>
/// <param name="Node">The name of the node that it concerns. Null if it concerns shards, and from release 0.6.0.</param>
/// <param name="OtherNode">The name of the node at the other end of its link, if it concerns one.</param>
internal sealed record Alarm(
    string Text, string Remedy, string? Kind = null, string? Title = null, string? Node = null, string? OtherNode = null)
{
    public static Alarm Of(AlarmKind kind, string text, string remedy) => new(text, remedy, ApiJson.NameOf(kind), AlarmTitles.Of(kind));

    /// <summary>One for all of those shards; none without shards.</summary>
    public static Alarm[] OfShards(AlarmKind kind, string problem, IEnumerable<int> shards, string remedy) =>
        ShardList.Before(problem, shards) is { } text ? [Of(kind, text, remedy)] : [];
}
