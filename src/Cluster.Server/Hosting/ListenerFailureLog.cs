using Cluster.Actors.Remoting;
using Cluster.Shards.Batches.Telemetry;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>Warns of span and meter listeners that throw.</summary>
internal sealed class ListenerFailureLog : IDisposable
{
    private readonly RepeatFilter _repeats = new(TimeSpan.FromMinutes(10));
    private readonly ILogger _log;

    public ListenerFailureLog(ILogger log)
    {
        _log = log;
        TelemetryListeners.Failed += Warn;
    }

    public void Dispose() => TelemetryListeners.Failed -= Warn;

    private void Warn(Exception e)
    {
        if (_repeats.IsNew(e.Message)) _log.LogWarning(e, "a listener has failed, so spans or metrics are lost: {Cause}", e.Message);
    }
}
