using Cluster.Server.Http.Metrics;

namespace Cluster.Server.Http.Status;

/// <summary>A part of a node that has metrics of its own.</summary>
internal interface IMonitored
{
    void WriteMetrics(MetricWriter to);
}
