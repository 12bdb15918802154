using Cluster.Storage.Log;
using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>The shards' files, the log that they keep, and the disk.</summary>
internal static class StorageSection
{
    public static readonly SettingGroup Top = new();

    public static readonly Setting<FsyncMode> Fsync = Top.Add("fsync", "always", Stored, FsyncChoice, """
    When a record counts as durable. always = after fdatasync. interval = when written, with a sync every second. os = when written.
    With interval and os, a power loss can lose acknowledged writes (docs/operations/repair.md).
    """);

    public static readonly Setting<long> SegmentBytes = Top.Add("segment-bytes", "64MiB", OfNode, Size(64 << 10, 1L << 30), """
    The size at which a log segment is sealed and the next one starts. 64KiB to 1GiB. Unit: bytes.
    """);

    private static readonly SettingGroup ScrubGroup = Top.Group("scrub", """
    A background scrub verifies the shards' files, so that damage is repaired while the other replicas are intact.
    """);

    public static readonly Setting<long> ScrubBytesPerSecond = ScrubGroup.Add("bytes-per-second", "8MiB", OfNode, Size(0, 1L << 40), """
    The read rate of the whole node. 0 turns the scrub off; every read is verified anyway. Unit: bytes per second.
    """);

    public static readonly Setting<TimeSpan> ScrubInterval = ScrubGroup.Add("interval", "10m", OfNode, Duration("1s", "365d"), """
    The pause between two passes over a shard. The first begins within 10 s of the start, and found damage begins one too.
    """);

    private static readonly SettingGroup MergeGroup = Top.Group("merge", """
    A background merge copies live values out of old files and then deletes those files.
    """);

    public static readonly Setting<int> MergeGarbagePercent = MergeGroup.Add("garbage-percent", "50", OfNode, Integer(1, 99), """
    A shard's old log, or a data file, is merged when more than this share of it is garbage. Lower values use less disk and write more.
    With 50, a shard takes about twice the size of its live data, plus the log that min-bytes describes. 1 to 99. Unit: percent.
    """);

    public static readonly Setting<long> MergeMinBytes = MergeGroup.Add("min-bytes", "64MiB", OfNode, Size(0, 1L << 40), """
    A log or data files below this size are not merged. While clients write, the old log first grows to a quarter of the kept log, up
    to 256 MiB. It also waits for ten seconds of the shard's writes, up to the same size. The log may reach about twice that before a
    merge runs at full speed. No merge waits unless eight times that is free above free-bytes-low. Once the writes have stopped,
    a size above 32 MiB counts only half, down to 32 MiB. Unit: bytes per shard.
    """);

    public static readonly Setting<long> MergeBytesPerSecond = MergeGroup.Add("bytes-per-second", "32MiB", OfNode, Size(1024, 1L << 40), """
    The read rate of one shard's merge. Each percent of garbage above garbage-percent adds this rate again. From ten percent above, there
    is no limit. With a garbage-percent over 80, the ten steps are smaller and end halfway to 100. Unit: bytes per second.
    """);

    public static readonly Setting<long> WalKeepBytes = Top.Add("wal-keep-bytes", "1GiB", OfNode, Size(0, 1L << 50), """
    Extra log that a shard keeps for absent replicas, and after the end of a snapshot in transit. A replica that falls further behind gets a
    snapshot of the whole shard. Until that arrives, its READONLY reads are stale and it rejects bookmarks.
    Size it as write rate x longest absence: 5 MB/s x 200 s = 1 GB. 0 = one segment. Unit: bytes per shard.
    """);

    private static readonly SettingGroup SlotsGroup = Top.Group("slots", """
    How much log the replication slot of an archiver or a change consumer may retain on each replica (docs/operations/feed.md). At three
    quarters of a limit there is an alarm. Past it, the slot is invalidated and its holder must start over.
    A slot's own limits override these. So do limits set with `cluster slot limits` or PUT /api/slots, also after a restart.
    """);

    public static readonly Setting<long> SlotsMaxBytes = SlotsGroup.Add("max-bytes", "16GiB", Stored, Size(0, 1L << 50), """
    0 = no limit: an abandoned slot then fills the disk, and client writes stop. Unit: bytes per shard.
    """);

    public static readonly Setting<int> SlotsMaxRecords = SlotsGroup.Add("max-records", "0", Stored, Integer(0, int.MaxValue), """
    0 = no limit. Unit: records per shard.
    """);

    public static readonly Setting<TimeSpan> SlotsMaxIdle = SlotsGroup.Add(
        "max-idle", "0s", Stored, Duration("0s", "3650d", BareDurations.IsBelowSecond), """
    How long a slot that retains log may stay unused. 0s = no limit. Unit: duration.
    """);

    public static readonly Setting<long> FreeBytesLow = Top.Add("free-bytes-low", "128MiB", OfNode, Size(0, 1L << 50), """
    With less free space under data-dir, client writes get -MISCONF. Reads continue. The value must cover writes that are accepted but not
    yet on disk. 0 = writes stop only when the disk is full. Unit: bytes.
    """);

    public static readonly Setting<long> FreeBytesHigh = Top.Add("free-bytes-high", "256MiB", OfNode, Size(0, 1L << 50), """
    Client writes resume with this much free space. At least free-bytes-low. Unit: bytes.
    """);

    public static readonly Setting<long> ReserveBytes = Top.Add("reserve-bytes", "16MiB", OfNode, Size(0, 1L << 40), """
    The size of a reserve file in data-dir. On a full disk its space goes to votes, a leader's first record, configurations and log
    truncations (docs/design/storage.md). 0 = none. Unit: bytes.
    """);
}
