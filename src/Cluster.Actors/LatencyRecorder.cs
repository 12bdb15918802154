using System.Diagnostics;
using Cluster.Storage;

namespace Cluster.Actors;

/// <summary>Times operations for a layer that does not know Storage, such as the client protocol. Any thread.</summary>
public sealed class LatencyRecorder
{
    public DurationHistogram Histogram { get; } = DurationHistogram.ForLatencies();

    /// <summary>Records operations that began together at that <see cref="Stopwatch"/> timestamp and end now.</summary>
    public void RecordSince(long timestamp, int count) => Histogram.Record(Stopwatch.GetElapsedTime(timestamp), count);
}
