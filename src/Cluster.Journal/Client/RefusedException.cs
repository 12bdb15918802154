using ClusterConnections;

namespace Akka.Persistence.Replicated.Client;

/// <summary>A node's error reply.</summary>
internal sealed class RefusedException(string error) : IOException(error)
{
    public RedisCode Code { get; } = RedisError.CodeOf(error);

    /// <summary>Another node, or a later try, may serve the command.</summary>
    public bool IsPassing =>
        Code is RedisCode.Moved or RedisCode.TryAgain or RedisCode.ClusterDown or RedisCode.Unknown or RedisCode.Loading
            or RedisCode.ReadOnly or RedisCode.NoReplicas or RedisCode.Busy
        || FixedWording.EndsConnection(Message);
}
