using System.Collections.Concurrent;
using Cluster.Node.Hosting;

namespace Cluster.Node.Http;

/// <summary>A part of a node that has alarms or metrics of its own.</summary>
internal interface IMonitored
{
    IEnumerable<string> Alarms => [];

    void WriteMetrics(MetricWriter to);
}

/// <summary>Whether the node is ready, and if not, why.</summary>
public sealed class NodeHealth
{
    private volatile string? _notReadyBecause = "starting";

    /// <summary>Null until the shards are known.</summary>
    internal ShardAvailability? Shards { get; set; }

    /// <summary>Why the node serves no data, whatever its shards do. Returns null if it does.</summary>
    internal Func<string?> Hold { get; set; } = static () => null;

    /// <summary>Null = ready. The host sets it while the node starts or stops; in between the shards decide.</summary>
    public string? NotReadyBecause { get => _notReadyBecause ?? Shards?.Problem() ?? Hold(); set => _notReadyBecause = value; }

    /// <inheritdoc cref="ShardAvailability.OwnProblem"/>
    internal string? NotServingBecause => _notReadyBecause ?? Shards?.OwnProblem() ?? Hold();

    /// <inheritdoc cref="ShardAvailability.ReplicationProblem"/>
    internal string? NotReplicatedBecause => _notReadyBecause ?? Shards?.ReplicationProblem() ?? Hold();

    /// <summary>Each part is added when it starts.</summary>
    internal ConcurrentQueue<IMonitored> Monitored { get; } = new();
}
