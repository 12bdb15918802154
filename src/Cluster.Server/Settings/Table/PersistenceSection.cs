using Cluster.Storage.Log;
using Cluster.Storage.Records;
using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>The Akka.Persistence plugins in the node's ActorSystem.</summary>
internal static class PersistenceSection
{
    public static readonly SettingGroup Top = new();

    private static readonly SettingGroup PersistenceGroup = Top.Group("persistence", """
    Akka.Persistence plugins in the node's ActorSystem. The node stores the limits and history of replication slots with them. Other actors
    select them with akka.persistence.journal.plugin = cluster.persistence.journal. Missing keys come from
    akka.persistence.journal-plugin-fallback and akka.persistence.snapshot-store-plugin-fallback.
    """);

    private static readonly SettingGroup JournalGroup = PersistenceGroup.Group("journal", """
    Events, in one log for all persistence ids.
    """);

    public static readonly Setting<string> JournalClass = JournalGroup.Add(
        "class", Quoted("Cluster.Persistence.DurableJournal, Cluster.Persistence"), OfNode, Text, """
    The plugin's type.
    """);

    public static readonly Setting<string> JournalPluginDispatcher = JournalGroup.Add(
        "plugin-dispatcher", Quoted("akka.actor.default-dispatcher"), OfNode, Text, """
    Where the plugin's actor runs. It never blocks: the log has threads of its own.
    """);

    public static readonly Setting<string> JournalFolder = JournalGroup.Add("folder", Empty, OfNode, FilePath, """
    A folder for this plugin on this node only. A relative path starts at the working directory. Empty = below data-dir.
    """);

    public static readonly Setting<FsyncMode> JournalFsync = JournalGroup.Add("fsync", "always", OfNode, FsyncChoice, """
    As cluster.fsync: with interval or os a machine that loses power loses acknowledged events.
    """);

    public static readonly Setting<long> JournalSegmentBytes = JournalGroup.Add(
        "segment-bytes", "64MiB", OfNode, Size(64 << 10, 1L << 30), """
    As cluster.segment-bytes. The log is compacted when it is two segments larger than twice its live data. Unit: bytes.
    """);

    public static readonly Setting<long> JournalWriteBytesMax = JournalGroup.Add(
        "write-bytes-max", "64MiB", OfNode, Size(1, RecordFormat.RecordBytesMax - 1024), """
    A larger atomic write is rejected. At most 127MiB. Unit: bytes.
    """);

    private static readonly SettingGroup SnapshotStoreGroup = PersistenceGroup.Group("snapshot-store", """
    Snapshots, in one log for all persistence ids.
    """);

    public static readonly Setting<string> SnapshotStoreClass = SnapshotStoreGroup.Add(
        "class", Quoted("Cluster.Persistence.DurableSnapshotStore, Cluster.Persistence"), OfNode, Text, """
    The plugin's type.
    """);

    public static readonly Setting<string> SnapshotStorePluginDispatcher = SnapshotStoreGroup.Add(
        "plugin-dispatcher", Quoted("akka.actor.default-dispatcher"), OfNode, Text, """
    As for the journal.
    """);

    public static readonly Setting<string> SnapshotStoreFolder = SnapshotStoreGroup.Add("folder", Empty, OfNode, FilePath, """
    As for the journal. The two folders must differ.
    """);

    public static readonly Setting<FsyncMode> SnapshotStoreFsync = SnapshotStoreGroup.Add("fsync", "always", OfNode, FsyncChoice, """
    As for the journal.
    """);

    public static readonly Setting<long> SnapshotStoreSegmentBytes = SnapshotStoreGroup.Add(
        "segment-bytes", "64MiB", OfNode, Size(64 << 10, 1L << 30), """
    As for the journal. Unit: bytes.
    """);

    public static readonly Setting<long> SnapshotStoreWriteBytesMax = SnapshotStoreGroup.Add(
        "write-bytes-max", "64MiB", OfNode, Size(1, RecordFormat.RecordBytesMax - 1024), """
    A larger snapshot is not saved. At most 127MiB. Unit: bytes.
    """);
}
