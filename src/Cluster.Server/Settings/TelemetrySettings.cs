using Cluster.Server.Settings.Table;

namespace Cluster.Server.Settings;

/// <summary>cluster.telemetry and cluster.log-format.</summary>
/// <param name="OtlpEndpoint">Null: nothing is exported.</param>
/// <param name="TraceOneIn">0: no traces.</param>
internal sealed record TelemetrySettings(Uri? OtlpEndpoint = null, bool UsesGrpc = false, int TraceOneIn = 0, bool LogsJson = false)
{
    public static TelemetrySettings Read(SettingsReader reader) => new(
        reader.Get(TelemetrySection.OtlpEndpoint), reader.Get(TelemetrySection.UsesGrpc), reader.Get(TelemetrySection.TraceOneIn),
        reader.Get(TelemetrySection.LogsJson));

    public static Uri? ReadEndpoint(SettingsReader reader, string key)
    {
        string text = reader.Text(key);
        if (text.Length == 0) return null;
        if (text.Contains('@')) throw new SettingsException($"{key}: credentials belong in OTEL_EXPORTER_OTLP_HEADERS");
        return Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https"
            && url.AbsolutePath.TrimEnd('/').Split('/') is not [.., "v1", "traces" or "metrics" or "logs"]
            ? url
            : throw reader.Wrong(key, "a collector's URL without /v1/…, such as \"http://localhost:4318\"");
    }
}
