namespace Cluster.Storage.Keys.Merge;

/// <summary>Notices that the writes to a log have all but stopped. What they have left behind is then worth tidying up.</summary>
internal sealed class LogRest(TimeProvider time)
{
    private const long BytesMax = 64 << 10;

    private static readonly TimeSpan Length = TimeSpan.FromSeconds(1.5);

    private long _bytes;
    private long _since = time.GetTimestamp();
    private volatile bool _isResting;

    /// <summary>Any thread.</summary>
    public bool IsResting => _isResting;

    /// <summary>Owner only.</summary>
    public void Observe(long writtenBytes)
    {
        if (Math.Abs(writtenBytes - _bytes) > BytesMax)
            (_bytes, _since) = (writtenBytes, time.GetTimestamp());
        _isResting = time.GetElapsedTime(_since) >= Length;
    }
}
