using Cluster.Actors.Archive;
using Cluster.ObjectStores.Age;
using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>The continuous backup.</summary>
internal static class ArchiveSection
{
    public static readonly SettingGroup Top = new();

    private static readonly SettingGroup ArchiveGroup = Top.Group("archive", """
    Continuous backup of every committed record (docs/operations/backup.md). Each node archives the shards that it leads.
    Use the same settings on all nodes.
    """);

    public static readonly Setting<string> Url = ArchiveGroup.Add("url", Empty, Stored, FilePath, """
    A folder that all nodes have mounted, abs://ACCOUNT@CONTAINER/PREFIX, gs://BUCKET/PREFIX, or
    s3://BUCKET/PREFIX?endpoint=URL&region=NAME&path-style=off, whose parameters are optional. Empty = no archive.
    """);

    public static readonly Setting<string> AccessKey = ArchiveGroup.Add("access-key", Empty, OfNode, Credential, """
    The access key for s3://. Empty = the AWS SDK searches the environment, the profile and the machine role.
    Those of `cluster rotate credentials` override both keys.
    """, comesWithToken: true);

    public static readonly Setting<string> SecretKey = ArchiveGroup.Add("secret-key", Empty, OfNode, Credential, """
    The secret key that belongs to access-key. For abs://: an account key, a SAS token or a connection string.
    """, comesWithToken: true);

    public static readonly Setting<IReadOnlyList<AgeRecipient>> Recipients = ArchiveGroup.Add(
        "recipients", "[]", Stored, Custom(ArchiveTarget.ReadRecipients), """
    age recipients to encrypt the archive to: all "age1...", or all post-quantum, "age1pq1...". A restore needs the identity of one
    of them. Nodes need none. Empty = no encryption. `cluster archive rekey` replaces them; `cluster config set` only adds some.
    """);

    public static readonly Setting<bool> Compress = ArchiveGroup.Add("compress", "on", Stored, Switch, """
    Compress with LZ4.
    """);

    public static readonly Setting<TimeSpan> RpoTarget = ArchiveGroup.Add("rpo-target", "1s", Stored, Duration("200ms", "1h"), """
    How far the archive may lag. New records are uploaded twice in this time, so halving it doubles the requests.
    200ms to 1h. Unit: duration.
    """);

    public static readonly Setting<TimeSpan> SegmentAge = ArchiveGroup.Add(
        "segment-age", "1h", Stored, Duration("0s", "30d", BareDurations.IsBelowSecond), """
    A segment is sealed at this age even if it is not full, because only whole segments are archived permanently.
    0 = seal by cluster.segment-bytes only. Unit: duration.
    """);

    public static readonly Setting<WhenBehind> ActionWhenBehind = ArchiveGroup.Add(
        "when-behind", "stop-writes", Stored, Choice(("stop-writes", WhenBehind.StopWrites), ("gap", WhenBehind.Gap)), """
    What happens when more than max-behind-bytes of a shard's log wait for the archive.
    stop-writes = the shard's writes get -MISCONF until the archive catches up. The archive stays complete.
    gap = writes continue. The archive records which records it lacks and continues from a new snapshot.
    """);

    public static readonly Setting<long> MaxBehindBytes = ArchiveGroup.Add("max-behind-bytes", "16GiB", Stored, Size(1 << 20, 1L << 50), """
    The limit for when-behind. The node warns at half of it. The disk needs room for all of it.
    Size it as write rate x longest outage of the store: 5 MB/s x 1 h = 18 GB. Unit: bytes per shard.
    """);

    public static readonly Setting<TimeSpan> SnapshotInterval = ArchiveGroup.Add(
        "snapshot-interval", "24h", Stored, Duration("0s", "3650d", BareDurations.IsBelowSecond), """
    A restore starts from the newest snapshot before its target. A shorter interval makes restores faster and the archive larger. Turning
    archiving on and CLUSTER ARCHIVE SNAPSHOT also take a snapshot. 0 = only then. Unit: duration.
    """);

    public static readonly Setting<bool> LayeredSnapshots = ArchiveGroup.Add("layered-snapshots", "on", Stored, Switch, """
    A snapshot uploads only the parts that the one before lacks, and shares the others with it. So no rule of the bucket may expire
    objects by their age. A cluster that stores no value has off.
    """);

    public static readonly Setting<TimeSpan> KeepFor = ArchiveGroup.Add(
        "keep-for", "7d", Stored, Duration("0s", "36500d", BareDurations.LooksLikeOtherUnit), """
    How far back a restore can go. Objects that only older moments need are deleted. 0 = delete nothing. Unit: duration.
    """);

    public static readonly Setting<int> KeepSnapshots = ArchiveGroup.Add("keep-snapshots", "2", Stored, Integer(1, 1000), """
    The number of snapshots per shard that are kept regardless of age. 1 to 1000.
    """);

    public static readonly Setting<Guid[]> Replaces = ArchiveGroup.Add("replaces", "[]", Stored, Custom(ArchiveTarget.ReadClusterIds), """
    The ids of clusters at the same url that this one replaces after a restore. Leave it empty on a trial copy.
    Commands then read this cluster by default, and retention deletes their archives once keep-for has passed.
    """);

    public static readonly Setting<TimeSpan> CheckInterval = ArchiveGroup.Add("check-interval", "10m", Stored, Duration("1s", "1d"), """
    How often each leader lists the store and plans a restore from it. `cluster status` shows the moment that this check has found, and
    has an alarm if the latest state cannot be restored. 1s to 1d. Unit: duration.
    """);

    public static readonly Setting<TimeSpan> VerifyInterval = ArchiveGroup.Add(
        "verify-interval", "1d", Stored, Duration("0s", "3650d", BareDurations.IsBelowSecond), """
    How often each leader downloads what a restore of its shards would read, and compares it with its hashes. Restarts and new leaders
    keep this schedule. It needs no identity and no disk. Damage is replaced. 0 = never. Unit: duration.
    """);

    public static readonly Setting<TimeSpan> TestRestoreInterval = ArchiveGroup.Add(
        "test-restore-interval", "0s", Stored, Duration("0s", "3650d", BareDurations.IsBelowSecond), """
    How often the leader of the meta shard restores the newest state to data-dir/test-restore, reads it and deletes it. This needs as much
    disk as the data. cluster_archive_test_restore_timestamp_seconds shows the last success. 0 = never. Unit: duration.
    """);

    public static readonly Setting<IReadOnlyList<AgeIdentity>> TestRestoreIdentity = ArchiveGroup.Add(
        "test-restore-identity", Empty, OfNode, Custom(ArchiveTarget.ReadIdentities) with { IsPath = true }, """
    A file of age identities for test restores and repairs from an encrypted archive. Empty = check only the hashes and the digest chain.
    """);

    public static readonly Setting<Uri?> HeartbeatUrl = ArchiveGroup.Add(
        "heartbeat-url", Empty, OfNode, Custom(ArchiveTarget.ReadHeartbeatUrl) with { Secrecy = Secrecy.Hidden }, """
    The node sends a GET here every heartbeat-interval while its archive lags by little more than rpo-target. Use a monitoring service
    that alerts when the requests stop. Empty = none.
    """, comesWithToken: true);

    public static readonly Setting<TimeSpan> HeartbeatInterval = ArchiveGroup.Add(
        "heartbeat-interval", "5m", Stored, Duration("1m", "1d"), """
    See heartbeat-url. At least 1m. Unit: duration.
    """);
}
