using Cluster.Server.Redis;

namespace Cluster.Server.Api.Feeds;

/// <summary>What happens to a feed's consumer that takes no bytes.</summary>
/// <param name="Timeout">How long it may do so. Zero is no limit.</param>
/// <param name="CountEviction">Called when it is disconnected.</param>
internal sealed record StallRule(Func<TimeSpan> Timeout, Action CountEviction)
{
    public static StallRule Of(RespServices resp) => new(() => resp.Guard.Limits.StallTimeout, resp.Metrics.ClientEvicted);
}
