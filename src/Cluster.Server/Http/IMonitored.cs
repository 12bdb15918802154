namespace Cluster.Server.Http;

/// <summary>A part of a node that has metrics of its own.</summary>
internal interface IMonitored
{
    void WriteMetrics(MetricWriter to);
}
