using ClusterConnections;
using StackExchange.Redis;

namespace Cluster.Client.Subscriptions;

/// <summary>The Redis commands of subscriptions. A node's refusal names no rule, so these add it.</summary>
internal static class OwnRedis
{
    /// <summary>Begins the key of the lease, and that of the progress in keys.</summary>
    public const string KeyPrefix = ReservedNames.Prefix + "subscription:";

    /// <param name="rules">The ACL rules that the call needs.</param>
    public static async Task<T> CallAsync<T>(ClusterClient client, int database, string rules, Func<IDatabase, Task<T>> call)
    {
        var redis = await client.GetOwnRedisAsync().ConfigureAwait(false);
        try
        {
            return await call(redis.GetDatabase(database)).ConfigureAwait(false);
        }
        catch (RedisServerException refusal) when (RedisError.CodeOf(refusal.Message) == RedisCode.NoPerm)
        {
            throw new UnauthorizedAccessException($"The user needs the ACL rules {rules}: {refusal.Message}", refusal);
        }
    }

    /// <summary>The key is one that no pattern matches by chance, unless it matches all keys with the prefix.</summary>
    public static Task RequireReadableAsync(ClusterClient client, int database, string prefix) =>
        CallAsync(client, database, $"+exists ~{prefix}*", keys => keys.KeyExistsAsync(prefix + "\u0001any"));
}
