namespace Cluster.Server.Redis;

/// <summary>The libraries that need special treatment, mostly because leaders move here (docs/redis/README.md).</summary>
internal static class ClientLibraries
{
    public static bool IsStackExchange(ClientSession session) => session.LibraryName.StartsWith("SE.Redis", StringComparison.Ordinal);

    /// <summary>In cluster mode, StackExchange.Redis sends READONLY by itself while it has no connection to a key's leader.</summary>
    public static bool SendsReadOnlyUnasked(ClientSession session) => session.BeganWithNodes && IsStackExchange(session);

    /// <summary>node-redis applies an invalidation to a read in flight only if it names the key.</summary>
    public static bool NeedsNamedInvalidations(ClientSession session) => IsNodeRedis(session);

    /// <summary>node-redis takes any field of XINFO STREAM, and its type of the reply has those of Redis 8 for every stream.</summary>
    public static bool ExpectsAllStreamFields(ClientSession session) => IsNodeRedis(session);

    /// <summary>ioredis subscribes at a shard's new leader and stays subscribed at the old one. It replaces a closed connection.</summary>
    public static bool LeavesShardChannelsBehind(ClientSession session) =>
        session.Name.StartsWith("ioredis-cluster(ssubscriber)", StringComparison.Ordinal);

    private static bool IsNodeRedis(ClientSession session) => session.LibraryName.StartsWith("node-redis", StringComparison.Ordinal);
}
