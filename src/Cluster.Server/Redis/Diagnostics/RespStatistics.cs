namespace Cluster.Server.Redis.Diagnostics;

/// <summary>What the Redis port has recorded about its clients' commands, for INFO, SLOWLOG and LATENCY. Thread-safe.</summary>
internal sealed class RespStatistics(RespServices services)
{
    public DateTimeOffset StartedAt { get; } = TimeProvider.System.GetUtcNow();

    public DataStatistics Data { get; } = new(services);

    public SlowLog SlowLog { get; } = new();

    public LatencyMonitor Latency { get; } = new();

    public ErrorCounts Errors { get; } = new();

    public CrossShardReport CrossShard { get; } = new(refusals => services.Audit.Refused(refusals));

    /// <summary>CONFIG RESETSTAT. It concerns INFO only: the counters of /metrics never go back.</summary>
    public void Reset()
    {
        services.Clients.ResetCounts();
        services.Metrics.ResetStatistics();
        Errors.Reset();
        Data.Reset();
        services.Access.Log.ResetTotals();
    }
}
