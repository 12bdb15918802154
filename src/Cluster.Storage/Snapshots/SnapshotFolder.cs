namespace Cluster.Storage.Snapshots;

/// <summary>The names of the snapshot files and folders next to a shard folder.</summary>
internal static class SnapshotFolder
{
    /// <summary>The manifest as received, inside the incoming folder.</summary>
    public const string ManifestName = "snapshot.manifest";

    /// <summary>The transfer's progress, inside the incoming folder.</summary>
    public const string ReceiveStateName = "receive.state";

    /// <summary>A snapshot that is being received.</summary>
    public static string Incoming(string shardFolder) => shardFolder + ".incoming";

    /// <summary>The file that holds the <see cref="InstallIntent"/>.</summary>
    public static string Intent(string shardFolder) => shardFolder + ".install";

    /// <summary>The replaced replica. Deleted once the new one has opened.</summary>
    public static string Replaced(string shardFolder) => shardFolder + ".replaced";

    /// <summary>A diverged or poisoned replica. Kept until an operator deletes it.</summary>
    public static string Evidence(string shardFolder, ulong id) => FormattableString.Invariant($"{shardFolder}.evidence-{id:x16}");
}
