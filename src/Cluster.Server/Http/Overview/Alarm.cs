namespace Cluster.Node.Http;

/// <summary>A line of `cluster status`, and what to do about it.</summary>
internal sealed record Alarm(string Text, string Remedy)
{
    /// <summary>The first match counts. Nodes of all releases report alarms as text.</summary>
    private static readonly (string Part, string Remedy)[] Remedies =
    [
        ("no answer at", "Start that node, or check the network to it. If it is gone for good, run `cluster replace NODE`."),
        ("older release", "Upgrade that node."),
        ("SQLite database ", "Check the database's folder on that node, and fix the named cause."),
        (": bucket ", "Fix the named cause. The node then rebuilds its copy from the log."),
        ("replication slot", "Start its consumer or raise its limit. Drop a lost slot, and create it again."),
        ("the disk is", "Free some space on that node, or enlarge its disk. Writes then resume."),
        ("memory", "Delete keys, or give the node more memory and raise `cluster.memory-limit`."),
        ("wall clock", "Set that node's clock. It then leads again."),
        ("certificate is not valid", "Replace the certificate's files. The node reloads them."),
        ("authority", "Replace the certificate, or name its authority in `SSL_CERT_FILE`."),
        ("links is cut", "Check the network and the certificates of both nodes."),
        ("log differs", "Keep that node's folder, and follow \"A diverged replica\" in docs/operations/repair.md."),
        ("damaged", "Keep the other nodes running, so that they can repair it, and check the device."),
        ("merging has failed", "Fix the cause that the node's log names, before its disk fills."),
        ("replica has stopped", "Check the device, and restart the node."),
        ("on this node has failed", "Check the device, and restart the node."),
        ("archiv", "Fix the object store. `cluster archive status` names the cause."),
        ("no leader", "An election takes a second or two. If it lasts, start the missing nodes: a shard needs a majority."),
        ("not every replica", "Start the missing node, or wait for its replicas to catch up. Stop no other node meanwhile."),
        ("not ready", "Wait for it to start or stop. If that lasts, read its log and check that it reaches its seed nodes."),
    ];

    public static Alarm Of(string text) => new(
        text,
        Array.Find(Remedies, known => text.Contains(known.Part, StringComparison.Ordinal)).Remedy
            ?? "Read that node's log, and look its message up in docs/operations/alarms.md.");
}
