using System.Buffers;
using System.Globalization;
using System.Text;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Metrics;

/// <summary>
/// Writes the Prometheus text format 0.0.4. Each metric has one help and type header, then samples with at most two labels.
/// </summary>
internal sealed class PrometheusWriter(IBufferWriter<byte> to) : MetricWriter
{
    private const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    public static Task ReplyAsync(HttpContext context, Action<PrometheusWriter> write)
    {
        var body = new ArrayBufferWriter<byte>();
        write(new PrometheusWriter(body));
        return context.ReplyAsync(StatusCodes.Status200OK, body.WrittenMemory, ContentType);
    }

    protected override void Declare(string name, string help, MetricKind kind) =>
        Text($"# HELP {name} {help.Replace("\\", "\\\\").ReplaceLineEndings(" ")}\n# TYPE {name} {kind.ToString().ToLowerInvariant()}\n");

    protected override void Write(string series, double value, params ReadOnlySpan<(string Name, string Value)> labels)
    {
        Text(series);
        for (int i = 0; i < labels.Length; i++) Text($"{(i == 0 ? '{' : ',')}{labels[i].Name}=\"{Escape(labels[i].Value)}\"");
        Text($"{(labels.IsEmpty ? "" : "}")} {Number(value)}\n");
    }

    private static string Number(double value) =>
        double.IsPositiveInfinity(value) ? "+Inf" : double.IsNegativeInfinity(value)
            ? "-Inf"
            : value.ToString("R", CultureInfo.InvariantCulture);

    private static string Escape(string value) => value.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\n");

    private void Text(string text)
    {
        var span = to.GetSpan(Encoding.UTF8.GetMaxByteCount(text.Length));
        to.Advance(Encoding.UTF8.GetBytes(text, span));
    }
}
