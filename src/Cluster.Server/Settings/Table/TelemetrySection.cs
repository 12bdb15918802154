using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>The log, and the export of metrics and traces.</summary>
internal static class TelemetrySection
{
    public static readonly SettingGroup Top = new();

    public static readonly Setting<bool> LogsJson = Top.Add("log-format", "text", OfNode, Choice(("text", false), ("json", true)), """
    The program's log on standard error: text, or json for one object a line. akka.loglevel sets the level.
    """);

    private static readonly SettingGroup TelemetryGroup = Top.Group("telemetry");

    public static readonly Setting<Uri?> OtlpEndpoint = TelemetryGroup.Add(
        "otlp-endpoint", Empty, OfNode, Custom(TelemetrySettings.ReadEndpoint), """
    The collector that gets the program's metrics, traces and log, like "http://localhost:4318". Empty = nothing is sent.
    An embedded node appears in its application's OpenTelemetry instead.
    """);

    public static readonly Setting<bool> UsesGrpc = TelemetryGroup.Add(
        "otlp-protocol", Quoted("http/protobuf"), OfNode, Choice(("http/protobuf", false), ("grpc", true)), """
    http/protobuf (usually port 4318) or grpc (4317).
    """);

    public static readonly Setting<int> TraceOneIn = TelemetryGroup.Add("trace-one-in", "1000", OfNode, Integer(0, int.MaxValue), """
    One write in this many is traced, while something collects traces. 0 = none.
    """);
}
