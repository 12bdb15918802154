using Cluster.Server.Control.Health;

namespace Cluster.Server.Api.Overview;

/// <summary>What one node contributes to the overview.</summary>
internal sealed record NodeOverview(
    Guid Node, string[] Alarms, NodeUsage? Usage, NodeOverview.ReplicaUsage[] Replicas, NodeFindings? Findings = null)
{
    /// <param name="Lags">Records by node. Only a leader has them.</param>
    public sealed record ReplicaUsage(int Shard, long Keys, long? Bytes, double OperationsPerSecond, Dictionary<Guid, long> Lags);
}

/// <param name="DiskFreeBytes">Null if the disk does not tell.</param>
/// <param name="Samples">Oldest first.</param>
internal sealed record NodeUsage(
    string Version, long UptimeSeconds, int Clients, long MemoryLimitBytes, long? DiskFreeBytes, UsageSample[] Samples, int? Cores = null);

/// <summary>One interval of a node. Latencies are null without commands. Memory and disk are the most in that interval.</summary>
/// <param name="AgeMs">An age and not a time, so that no clocks have to agree.</param>
/// <param name="ProcessorPercent">Of all cores that the process may use. An older release sends none.</param>
internal sealed record UsageSample(
    long AgeMs, double CommandsPerSecond, double? MedianMs, double? P99Ms, long MemoryBytes, long DiskBytes,
    double? ProcessorPercent = null);
