using Cluster.Commands.Execution;
using Cluster.Server.Hosting.Network;

namespace Cluster.Server.Settings;

/// <summary>Resource limits for clients. See cluster.resp in hocon/reference.conf.</summary>
/// <param name="StallTimeout">Zero disables it.</param>
internal sealed record ClientLimits(int ConnectionsMax, long MemoryBytesMax, TimeSpan StallTimeout)
{
    /// <summary>The most that Linux takes.</summary>
    internal const int KeepAliveSecondsMax = 32767;

    public static readonly ClientLimits None = new(int.MaxValue, long.MaxValue, TimeSpan.Zero);

    /// <summary>Zero disables it.</summary>
    public TimeSpan IdleTimeout { get; init; }

    /// <summary>The silence after which TCP probes a connection. Zero disables it.</summary>
    public TimeSpan KeepAlive { get; init; }

    /// <summary>The unread messages, invalidations and lines of MONITOR that one connection may have.</summary>
    public long PushBytesMax { get; init; } = 32 << 20;

    /// <summary>For a subscriber. Its hard limit is <see cref="PushBytesMax"/>.</summary>
    public OutputLimit SoftPushLimit { get; init; }

    /// <summary>For the replies of a connection without subscriptions.</summary>
    public OutputLimit ReplyBuffer { get; init; }
}

/// <summary>Unsent output must not reach the hard limit, or stay at the soft one for that time. Zero bytes mean no limit.</summary>
internal readonly record struct OutputLimit(long HardBytes, long SoftBytes = 0, TimeSpan SoftTime = default);
