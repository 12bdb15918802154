using System.Globalization;
using Cluster.Platform.Diagnostics;

namespace Cluster.Server.Http;

internal enum MetricKind
{
    Counter,
    Gauge,
    Histogram,
}

/// <summary>Takes the list of metrics, for /metrics or for a meter. A metric is declared, even without samples, and they follow.</summary>
internal abstract class MetricWriter
{
    private string _name = "";

    public MetricWriter Counter(string name, string help) => Begin(name, help, MetricKind.Counter);

    public MetricWriter Gauge(string name, string help) => Begin(name, help, MetricKind.Gauge);

    public void Histogram(string name, string help, DurationHistogram histogram)
    {
        Begin(name, help, MetricKind.Histogram);
        var bounds = histogram.BoundsMicros;
        long count = 0;
        for (int i = 0; i <= bounds.Length; i++)
        {
            count += histogram.CountOf(i);
            string bound = i < bounds.Length ? (bounds[i] / 1e6).ToString("0.######", CultureInfo.InvariantCulture) : "+Inf";
            Write($"{name}_bucket", count, ("le", bound));
        }

        Write($"{name}_sum", histogram.SumMicros / 1e6);
        Write($"{name}_count", count);
    }

    public void Sample(double value) => Write(_name, value);

    public void Sample(string label, string labelValue, double value) => Write(_name, value, (label, labelValue));

    public void Sample(string label, string labelValue, string label2, string label2Value, double value) =>
        Write(_name, value, (label, labelValue), (label2, label2Value));

    public void Sample(string label, long labelValue, string label2, string label2Value, double value) =>
        Sample(label, labelValue.ToString(CultureInfo.InvariantCulture), label2, label2Value, value);

    public void Sample(string label, long labelValue, double value) =>
        Sample(label, labelValue.ToString(CultureInfo.InvariantCulture), value);

    protected abstract void Declare(string name, string help, MetricKind kind);

    protected abstract void Write(string series, double value, params ReadOnlySpan<(string Name, string Value)> labels);

    private MetricWriter Begin(string name, string help, MetricKind kind)
    {
        Declare(_name = name, help, kind);
        return this;
    }
}
