using Cluster.Node.Configuration;

namespace Cluster.Server.Settings;

/// <summary>cluster.telemetry and cluster.log-format.</summary>
/// <param name="OtlpEndpoint">Null: nothing is exported.</param>
/// <param name="TraceOneIn">0: no traces.</param>
internal sealed record TelemetrySettings(Uri? OtlpEndpoint = null, bool UsesGrpc = false, int TraceOneIn = 0, bool LogsJson = false)
{
    public const string EndpointKey = "cluster.telemetry.otlp-endpoint";

    public static TelemetrySettings Read(SettingsReader reader) => new(
        EndpointOf(reader),
        reader.Choice("cluster.telemetry.otlp-protocol", ("http/protobuf", false), ("grpc", true)),
        reader.Integer("cluster.telemetry.trace-one-in", 0, int.MaxValue),
        reader.Choice("cluster.log-format", ("text", false), ("json", true)));

    private static Uri? EndpointOf(SettingsReader reader)
    {
        string text = reader.Text(EndpointKey);
        if (text.Length == 0) return null;
        if (text.Contains('@')) throw new SettingsException($"{EndpointKey}: credentials belong in OTEL_EXPORTER_OTLP_HEADERS");
        return Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https"
            && url.AbsolutePath.TrimEnd('/').Split('/') is not [.., "v1", "traces" or "metrics" or "logs"]
            ? url
            : throw reader.Wrong(EndpointKey, "a collector's URL without /v1/…, such as \"http://localhost:4318\"");
    }
}
