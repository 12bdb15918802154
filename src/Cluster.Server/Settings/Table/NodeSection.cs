using Cluster.Platform.Threading;
using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>What a node is called, where its data lies, and how its cluster forms.</summary>
internal static class NodeSection
{
    public const string DatabaseNumbers = "a list of numbers from 0 to 15, such as [0, 3]";

    public static readonly SettingGroup Top = new();

    public static readonly Setting<string> Name = Top.Add("name", Quoted("cluster"), OfNode, Text, """
    The name of the ActorSystem, which is part of every node's address. Use the same on all nodes. Letters, digits and '-'.
    """);

    public static readonly Setting<string> NodeName = Top.Add("node-name", Quoted("node-1"), OfNode, Text, """
    Name of this node, unique among the live nodes of the cluster. Shown in logs, in the ready line and in the topology.
    """);

    public static readonly Setting<string> DataDir = Top.Add("data-dir", Quoted("data"), OfNode, FilePath, """
    This node's data folder. A relative path starts at the working directory. Two nodes cannot share a folder.
    """);

    public static readonly Setting<string> Region = Top.Add("region", Empty, OfNode, Text, """
    The failure domain of this node, such as a data centre or a rack. Any text without spaces. Empty = none.
    """);

    public static readonly Setting<bool> IsReader = Top.Add("role", "voter", OfNode, Choice(("voter", false), ("reader", true)), """
    voter = the node gets its share of the replicas, which vote and lead.
    reader = it follows the shards without a vote, and no commit waits for it (docs/operations/nodes.md). It creates no cluster.
    It is read when the node joins. `cluster role` changes it later.
    """);

    public static readonly Setting<IReadOnlyList<string>> ReaderDatabases = Top.Add(
        "reader-databases", "[]", OfNode, ListOf(DatabaseNumbers), """
    A reader follows only the shards that have keys of these databases, such as [0, 3]. Empty = all. Read when the node joins.
    """);

    public static readonly Setting<int?> Shards = Top.Add("shards", "1", Founding, IntegerOrAuto(1, ThreadPlan.ShardsMax), """
    The number of shards, 1 to 1024. It is read when the cluster forms. `cluster reshard` changes it later.
    With one shard, a command may combine any keys. More shards spread the writes over several leaders, at a higher cost per write.
    auto = bootstrap-expect, and at least 3.
    """, changedBy: "cluster reshard");

    public static readonly Setting<int> Replicas = Top.Add("replicas", "3", Founding, Integer(1, 7), """
    Replicas of each shard, 1 to 7. With fewer nodes, each node has one. Read when the cluster forms; CLUSTER REPLICAS changes it.
    """, changedBy: "CLUSTER REPLICAS");

    public static readonly Setting<int?> BootstrapExpect = Top.Add("bootstrap-expect", "auto", OfNode, IntegerOrAuto(0, 100), """
    The least number of nodes that wait for each other to form a new cluster. 1 to 100, the same on all of them.
    0 = this node only joins. auto = 1 if akka.cluster.seed-nodes is empty, otherwise 0.
    A node whose seed node is in a cluster joins that cluster. Unreachable seed nodes delay a new cluster by 10 to 60 s.
    """);
}
