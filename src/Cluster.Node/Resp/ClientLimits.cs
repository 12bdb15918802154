namespace Cluster.Node.Resp;

/// <summary>Resource limits for clients. See cluster.resp in hocon/reference.conf.</summary>
/// <param name="StallTimeout">Zero disables it.</param>
public sealed record ClientLimits(int ConnectionsMax, long MemoryBytesMax, TimeSpan StallTimeout)
{
    public static readonly ClientLimits None = new(int.MaxValue, long.MaxValue, TimeSpan.Zero);

    /// <summary>Zero disables it.</summary>
    public TimeSpan IdleTimeout { get; init; }

    /// <summary>The unread messages, invalidations and lines of MONITOR that one connection may have.</summary>
    public long PushBytesMax { get; init; } = 32 << 20;
}
