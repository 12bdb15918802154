namespace Cluster.Server.Redis;

/// <summary>The libraries that need special treatment because leaders move here (docs/redis/README.md).</summary>
internal static class ClientLibraries
{
    public static bool IsStackExchange(ClientSession session) => session.LibraryName.StartsWith("SE.Redis", StringComparison.Ordinal);

    /// <summary>In cluster mode, StackExchange.Redis sends READONLY by itself while it has no connection to a key's leader.</summary>
    public static bool SendsReadOnlyUnasked(ClientSession session) => session.BeganWithNodes && IsStackExchange(session);

    /// <summary>node-redis applies an invalidation to a read in flight only if it names the key.</summary>
    public static bool NeedsNamedInvalidations(ClientSession session) =>
        session.LibraryName.StartsWith("node-redis", StringComparison.Ordinal);

    /// <summary>ioredis subscribes at a shard's new leader and stays subscribed at the old one. It replaces a closed connection.</summary>
    public static bool LeavesShardChannelsBehind(ClientSession session) =>
        session.Name.StartsWith("ioredis-cluster(ssubscriber)", StringComparison.Ordinal);
}
