namespace Cluster.Bench.Compare.Parts;

/// <summary>The lines that the summary and the chart refer to.</summary>
internal static class Names
{
    public const string Cluster = "Cluster", Valkey = "Valkey", Garnet = "Garnet", Etcd = "etcd", ValkeyWait = "Valkey, WAIT 1";
    public const string ValkeyWaitAof = "Valkey, WAITAOF 1 1", Baseline = "baseline", Kvrocks = "Kvrocks";
    public const string AtLeader = "Cluster, leader", AtFollower = "Cluster, follower", AtAllNodes = "Cluster, all nodes";
    public const string OneShard = "1 shard, at its leader", OneShardForwarded = "1 shard, at a follower";
    public const string ThreeShards = "3 shards", ManyShards = "32 shards";

    /// <summary>The same line for the build of --before.</summary>
    public static string Before(string name) => $"{name}, before";

    public static string Leased(string name) => $"{name}, lease";

    public static string Tls(string name) => $"{name}, TLS";
}
