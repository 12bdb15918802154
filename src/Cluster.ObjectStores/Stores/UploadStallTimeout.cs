namespace Cluster.ObjectStores.Stores;

/// <summary>
/// An adaptive stall timeout for uploads. Bytes waiting in a proxy's buffer look like a hung server, so the allowance for buffering starts
/// short and doubles with each upload that times out. Any thread.
/// </summary>
internal sealed class UploadStallTimeout(RetryPolicy policy)
{
    private readonly Lock _lock = new();
    private readonly TimeSpan _first = policy.AttemptTimeout * 3;
    private TimeSpan _learned;
    private long _failedBytes;

    /// <summary>An upload that has been slow for a long time may need as long again.</summary>
    public TimeSpan After(long sent, TimeSpan elapsed)
    {
        lock (_lock)
            return policy.AttemptTimeout + Min(policy.SlowestUpload(sent), Max(elapsed, Max(_first, _learned)));
    }

    public void TimedOut(long sent, TimeSpan waited)
    {
        lock (_lock)
            (_learned, _failedBytes) = (Max(_learned, Min(waited * 2, policy.SlowestUpload(sent))), Math.Max(_failedBytes, sent));
    }

    /// <summary>Only a success as large as the failed uploads shows that a shorter timeout is enough.</summary>
    public void Arrived(long sent, TimeSpan elapsed)
    {
        lock (_lock)
        {
            if (sent >= _failedBytes && elapsed < _first)
                (_learned, _failedBytes) = (TimeSpan.Zero, 0);
        }
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
