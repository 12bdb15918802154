namespace Cluster.ObjectStores.Stores;

/// <summary>Measures the combined throughput of recent uploads to a store, excluding idle time. Any thread.</summary>
internal sealed class UploadMeter(TimeProvider time)
{
    /// <summary>A smaller upload measures latency, not bandwidth.</summary>
    private const long BytesMin = 64 << 10;

    /// <summary>The weight of earlier uploads is capped in bytes and in seconds.</summary>
    private const double HistoryBytes = 1 << 20;

    private const double HistorySeconds = 30;

    /// <summary>The history is this much longer while uploads overlap, because some of their bytes still wait in buffers.</summary>
    private const int OverlapFactor = 32;

    private readonly Lock _lock = new();
    private int _uploads;
    private long _at;
    private double _bytes;
    private double _seconds;

    /// <summary>Null until an upload was long enough to measure.</summary>
    public long? BytesPerSecond
    {
        get
        {
            lock (_lock)
            {
                Add(0, 0);
                return _seconds > 0 ? (long)(_bytes / _seconds) : null;
            }
        }
    }

    /// <summary>Null if an upload of that length does not count.</summary>
    public Upload? Begin(long length)
    {
        if (length < BytesMin)
            return null;
        Add(1, 0);
        return new Upload(this);
    }

    private void Add(int uploads, long bytes)
    {
        lock (_lock)
        {
            var now = time.GetTimestamp();
            _bytes += bytes;
            _seconds += _uploads == 0 ? 0 : time.GetElapsedTime(_at, now).TotalSeconds;
            (_at, _uploads) = (now, _uploads + uploads);
            if (uploads >= 0)
                return;
            var kept = Math.Min(1, Math.Min(HistoryBytes / _bytes, HistorySeconds / _seconds) * (_uploads == 0 ? 1 : OverlapFactor));
            (_bytes, _seconds) = (_bytes * kept, _seconds * kept);
        }
    }

    public sealed class Upload(UploadMeter meter) : IDisposable
    {
        public void Sent(int bytes) => meter.Add(0, bytes);

        public void Dispose() => meter.Add(-1, 0);
    }
}
