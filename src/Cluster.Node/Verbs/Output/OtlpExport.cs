using System.Diagnostics.Tracing;
using System.Globalization;
using Cluster.Actors.Remoting;
using Cluster.Server;
using Cluster.Server.Settings.Table;
using Cluster.Shards.Batches.Telemetry;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Logs;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Cluster.Node.Verbs.Output;

/// <summary>Sends the program's metrics, traces and log to a collector. Only this type loads OpenTelemetry's libraries.</summary>
internal sealed class OtlpExport : ILoggerProvider
{
    /// <summary>The default of 2,000 series holds one for each shard, but not one for each of its replicas or slots.</summary>
    private const int SeriesMax = 10_000;

    /// <summary>A collector that is away must not delay a restart.</summary>
    private static readonly TimeSpan LastExportTimeout = TimeSpan.FromSeconds(3);

    private readonly Failures _failures;
    private readonly OpenTelemetrySdk _sdk;

    /// <param name="log">For failures of the export. It must not lead here.</param>
    public OtlpExport(ClusterSettings settings, LogLevel level, ILogger log)
    {
        _failures = new Failures(log);
        var protocol = settings.Telemetry.UsesGrpc ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf;
        try
        {
            _sdk = OpenTelemetrySdk.Create(builder => builder
                .ConfigureResource(resource => resource
                    .AddService(settings.Name, serviceVersion: Release.Version, serviceInstanceId: settings.NodeName)
                    .AddEnvironmentVariableDetector())
                .WithTracing(traces => traces.AddSource(WriteTrace.SourceName))
                .WithMetrics(metrics => metrics.AddMeter(WriteTrace.SourceName).AddView(instrument =>
                    instrument.Name.Split('_') is [_, "replica" or "slot", ..] ? new() { CardinalityLimit = SeriesMax } : null))
                .WithLogging(configureBuilder: null, logs => logs.IncludeFormattedMessage = true)
                .UseOtlpExporter(protocol, settings.Telemetry.OtlpEndpoint!)
                .Services.AddLogging(logs => logs.AddFilter((category, entry) => entry >= LineLog.LevelOf(category ?? "", level))));
        }
        catch (Exception e) when (e is ArgumentException or FormatException or InvalidOperationException or IOException)
        {
            throw new SettingsException($"{TelemetrySection.OtlpEndpoint.Key}: check the OTEL_ variables: {e.Message}", e);
        }
    }

    public ILogger CreateLogger(string categoryName) => _sdk.GetLoggerFactory().CreateLogger(categoryName);

    public void Dispose()
    {
        Task.Run(_sdk.Dispose).Wait(LastExportTimeout);
        _failures.Dispose();
    }

    /// <summary>OpenTelemetry reports lost data only as events.</summary>
    private sealed class Failures(ILogger log) : EventListener
    {
        private readonly RepeatFilter _repeats = new(TimeSpan.FromMinutes(10));

        protected override void OnEventSourceCreated(EventSource source)
        {
            if (source.Name.StartsWith("OpenTelemetry-Exporter", StringComparison.Ordinal)) EnableEvents(source, EventLevel.Warning);
        }

        protected override void OnEventWritten(EventWrittenEventArgs entry)
        {
            if (entry is not { EventId: > 0, Message: { } format } || !_repeats.IsNew(format)) return;
            string text = string.Format(CultureInfo.InvariantCulture, format, entry.Payload?.ToArray() ?? []);
            log.LogWarning("the export of telemetry has a problem: {Cause}", text.Split('\n')[0]);
        }
    }
}
