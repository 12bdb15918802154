using System.Diagnostics;
using System.Diagnostics.Metrics;
using Cluster.Server.Http;
using Cluster.Shards.Batches.Telemetry;

namespace Cluster.Server.Api.Metrics;

/// <summary>
/// Offers a node's metrics as observable instruments, so they cost nothing until a listener collects them. .NET has no observable
/// histogram. One becomes the three series that it is in /metrics. Thread-safe.
/// </summary>
internal sealed class NodeMeter(string node, Action<MetricWriter> collect) : MetricWriter, IDisposable
{
    /// <summary>A process may have several nodes, and the label "node" names a peer.</summary>
    private const string NodeLabel = "cluster_node";

    private static readonly TimeSpan SampleAgeMax = TimeSpan.FromSeconds(1);

    private readonly Meter _meter = new(WriteTrace.SourceName, Release.Version, [new(NodeLabel, node)]);
    private readonly Lock _gate = new();
    private readonly Dictionary<string, (string Help, MetricKind Kind)> _declared = [];
    private readonly HashSet<string> _published = [];

    /// <summary>The samples of the last collection that no instrument has taken yet.</summary>
    private readonly Dictionary<string, List<Measurement<double>>> _samples = [];

    private long _collectedAt;

    /// <summary>Adds the instruments of the parts that have started since the last call.</summary>
    public void Publish()
    {
        List<KeyValuePair<string, (string Help, MetricKind Kind)>> added;
        lock (_gate)
        {
            Collect();
            _samples.Clear();
            added = [.. _declared.Where(metric => _published.Add(metric.Key))];
        }

        // Outside the lock, because listeners take their own. Prometheus would append _total to a histogram's series as counters.
        foreach (var (name, (help, kind)) in added)
        {
            TelemetryListeners.Call(() =>
            {
                if (kind == MetricKind.Counter) _meter.CreateObservableCounter(name, () => Take(name), description: help);
                else if (kind == MetricKind.Gauge) _meter.CreateObservableGauge(name, () => Take(name), description: help);
                else _meter.CreateObservableUpDownCounter(name, () => Take(name), description: help);
            });
        }
    }

    public void Dispose() => TelemetryListeners.Call(_meter.Dispose);

    protected override void Declare(string name, string help, MetricKind kind)
    {
        string[] all = kind == MetricKind.Histogram ? [$"{name}_bucket", $"{name}_sum", $"{name}_count"] : [name];
        foreach (string series in all) (_declared[series], _samples[series]) = ((help, kind), []);
    }

    protected override void Write(string series, double value, params ReadOnlySpan<(string Name, string Value)> labels)
    {
        var tags = new TagList { { NodeLabel, node } };
        foreach (var label in labels) tags.Add(label.Name, label.Value);
        _samples[series].Add(new(value, tags));
    }

    /// <summary>A listener asks every instrument in turn. One collection serves them all.</summary>
    private IEnumerable<Measurement<double>> Take(string series)
    {
        lock (_gate)
        {
            if (!_samples.ContainsKey(series) || Stopwatch.GetElapsedTime(_collectedAt) > SampleAgeMax) Collect();
            return _samples.Remove(series, out var samples) ? samples : [];
        }
    }

    private void Collect()
    {
        collect(this);
        _collectedAt = Stopwatch.GetTimestamp();
    }
}
