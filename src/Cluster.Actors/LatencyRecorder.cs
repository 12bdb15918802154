using Cluster.Storage;

namespace Cluster.Actors;

/// <summary>Times operations for a layer that does not know Storage, such as the client protocol. Any thread.</summary>
public sealed class LatencyRecorder
{
    public DurationHistogram Histogram { get; } = DurationHistogram.ForLatencies();

    /// <summary>Records operations that began and ended together.</summary>
    public void Record(TimeSpan duration, int count) => Histogram.Record(duration, count);
}
