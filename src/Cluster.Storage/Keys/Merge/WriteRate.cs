namespace Cluster.Storage.Keys.Merge;

/// <summary>How fast a log has grown lately. Single-threaded.</summary>
internal sealed class WriteRate(TimeProvider time)
{
    private long _measuredAt = time.GetTimestamp();
    private long _bytes;
    private double _perSecond;

    /// <summary>Nothing was written between the last two measurements.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>
    /// Returns bytes per second. A rate fades by half each second, so a short stall does not hide it. All growth since the last call counts
    /// as that of the last second, because nothing measures an idle log.
    /// </summary>
    public long Measure(long bytes)
    {
        var elapsed = time.GetElapsedTime(_measuredAt);
        if (elapsed < MergePolicy.Fresh)
            return (long)_perSecond;
        _perSecond = Math.Max(_perSecond * double.Exp2(-elapsed.TotalSeconds), (bytes - _bytes) / Math.Min(elapsed.TotalSeconds, 1));
        (IsPaused, _measuredAt, _bytes) = (bytes == _bytes, time.GetTimestamp(), bytes);
        return (long)_perSecond;
    }
}
