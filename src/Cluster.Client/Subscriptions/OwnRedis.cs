using System.Net.Sockets;
using ClusterConnections;
using StackExchange.Redis;

namespace Cluster.Client.Subscriptions;

/// <summary>The Redis commands of subscriptions. What a missing right may have caused is a <see cref="RedisRefusedException"/>.</summary>
internal static class OwnRedis
{
    /// <summary>Begins the key of the lease, and that of the progress in keys.</summary>
    public const string KeyPrefix = ReservedNames.Prefix + "subscription:";

    public static async Task<T> CallAsync<T>(ClusterClient client, int database, Func<IDatabase, Task<T>> call)
    {
        try
        {
            var redis = await client.GetOwnRedisAsync().ConfigureAwait(false);
            return await call(redis.GetDatabase(database)).ConfigureAwait(false);
        }
        catch (RedisServerException refusal) when (RedisError.CodeOf(refusal.Message) == RedisCode.NoPerm)
        {
            throw new RedisRefusedException(refusal.Message, refusal);
        }
        catch (RedisConnectionException failure) when (MayHideMissingRight(failure))
        {
            string cause = failure.GetBaseException().Message;
            throw new RedisRefusedException(
                $"It cannot open a Redis connection. No node answers, or the user lacks +@connection: {cause}", failure);
        }
    }

    /// <summary>The key is one that no pattern matches by chance, unless it matches all keys with the prefix.</summary>
    public static Task RequireReadableAsync(ClusterClient client, int database, string prefix) =>
        CallAsync(client, database, keys => keys.KeyExistsAsync(prefix + "\u0001any"));

    public static string RulesToRead(string prefix) => $"+exists ~{Rights.PatternOf(prefix)}*";

    /// <summary>
    /// A handshake that lacks +@connection looks like a node that is down. And until one succeeds, the library goes on reporting its first
    /// failure, which may have been a broken socket or a slow start of TLS.
    /// </summary>
    private static bool MayHideMissingRight(RedisConnectionException failure) => failure.FailureType switch
    {
        ConnectionFailureType.ProtocolFailure or ConnectionFailureType.UnableToConnect or ConnectionFailureType.SocketFailure => true,
        ConnectionFailureType.AuthenticationFailure => failure.GetBaseException() is IOException or SocketException,
        _ => false,
    };
}

internal sealed class RedisRefusedException(string message, Exception cause) : UnauthorizedAccessException(message, cause);
