using Cluster.Server.Api.Metrics;
using Cluster.Server.Api.Overview;
using Cluster.Server.Control.Health;
using Cluster.Server.Http;
using Cluster.Server.Settings;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>A node's meter, and the timer that records the samples of the console.</summary>
internal sealed class NodeTelemetry(NodeHealth health, ILogger log)
{
    private NodeMeter? _meter;
    private ListenerFailureLog? _listenerFailures;
    private Timer? _recording;
    private bool _outlastsNode;

    /// <summary>Includes the metrics of a part that has started.</summary>
    public T Add<T>(T part)
        where T : IMonitored
    {
        health.Monitored.Enqueue(part);
        Publish();
        return part;
    }

    /// <summary>Gives the meter the instruments that it lacks.</summary>
    public void Publish() => _meter?.Publish();

    public void StartRecording(NodeRecorder recorder) =>
        _recording = new Timer(_ => recorder.Tick(), null, NodeRecorder.Interval, NodeRecorder.Interval);

    /// <summary>The program has no listener without OTLP, and starts sooner without a meter.</summary>
    public void StartMeter(ClusterSettings settings, NodeMetrics metrics, bool ownsProcess)
    {
        if (ownsProcess && settings.Telemetry.OtlpEndpoint is null) return;
        if (!ownsProcess && settings.Telemetry is { OtlpEndpoint: not null } or { LogsJson: true })
            log.LogWarning("otlp-endpoint and log-format have no effect in an embedded node: its application exports and logs");
        _outlastsNode = ownsProcess; // The program exports once more after the node has stopped.
        _listenerFailures = new ListenerFailureLog(log);
        _meter = new NodeMeter(settings.NodeName, metrics.Write);
        _meter.Publish();
    }

    public void StopRecording() => _recording?.Dispose();

    public void StopMeter()
    {
        if (!_outlastsNode) _meter?.Dispose();
        _listenerFailures?.Dispose();
    }
}
