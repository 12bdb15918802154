using System.Diagnostics;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Status;

namespace Cluster.Server.Redis.Diagnostics;

/// <summary>The figures of INFO that come from the shards, or from watching the node over time. Any thread.</summary>
internal sealed class DataStatistics(RespServices services)
{
    private static readonly (string Name, Func<KeyTraffic, long> Of)[] Counters =
    [
        ("keyspace_hits", keys => keys.Hits), ("keyspace_misses", keys => keys.Misses), ("expired_keys", keys => keys.Expired),
        ("evicted_keys", keys => keys.Evicted), ("lazyfreed_objects", keys => keys.Swept),
        ("expired_fields", keys => keys.ExpiredFields),
    ];

    private long[] _atReset = new long[Counters.Length];
    private (long At, long Commands, long BytesIn, long BytesOut) _before = (Stopwatch.GetTimestamp(), 0, 0, 0);
    private (double Commands, double BytesIn, double BytesOut) _perSecond;
    private long _peakBytes;

    public long LiveBytes => services.Backend?.Directory.Shares.LiveBytes ?? 0;

    public long PeakBytes => Math.Max(_peakBytes, LiveBytes);

    public long Sum(Func<ShardCell, long> of) => services.Backend?.Directory.Counted.Sum(of) ?? 0;

    /// <summary>Call it at least once a second, on one thread at a time.</summary>
    public void Tick()
    {
        _peakBytes = PeakBytes;
        double seconds = Stopwatch.GetElapsedTime(_before.At).TotalSeconds;
        if (seconds < 1) return;
        var (_, commands, bytesIn, bytesOut) = _before;
        var now = _before = (Stopwatch.GetTimestamp(), services.Metrics.Commands, services.Metrics.BytesIn, services.Metrics.BytesOut);
        _perSecond = ((now.Commands - commands) / seconds, (now.BytesIn - bytesIn) / seconds, (now.BytesOut - bytesOut) / seconds);
    }

    public void Reset() => _atReset = Totals();

    public void Write(Action<string, object> line)
    {
        line("instantaneous_ops_per_sec", (long)_perSecond.Commands);
        line("instantaneous_input_kbps", Math.Round(_perSecond.BytesIn / 1024, 2));
        line("instantaneous_output_kbps", Math.Round(_perSecond.BytesOut / 1024, 2));
        foreach (var (counter, atReset, total) in Counters.Zip(_atReset, Totals())) line(counter.Name, total - atReset);
    }

    private long[] Totals() => Array.ConvertAll(Counters, counter => Sum(cell => counter.Of(cell.Traffic)));
}
