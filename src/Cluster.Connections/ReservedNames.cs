namespace ClusterConnections;

/// <summary>Tables, collections and keys with this prefix belong to the clients of the cluster. No such key is evicted.</summary>
internal static class ReservedNames
{
    public const string Prefix = "_cluster_";

    public static bool Contains(string name) => name.StartsWith(Prefix, StringComparison.Ordinal);

    public static bool Contains(ReadOnlySpan<byte> name) => name.StartsWith("_cluster_"u8);
}
