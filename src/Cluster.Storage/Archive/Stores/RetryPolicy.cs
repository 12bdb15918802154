namespace Cluster.Storage.Archive.Stores;

/// <summary>How often and how fast what may pass is tried again.</summary>
public sealed record RetryPolicy
{
    public int Attempts { get; init; } = 5;

    /// <summary>Before the second attempt; doubles with each.</summary>
    public TimeSpan Delay { get; init; } = TimeSpan.FromMilliseconds(200);

    public TimeSpan DelayMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>At least so long after a server has asked for a lower rate. Some allow one write a second to a name.</summary>
    public TimeSpan BusyDelay { get; init; } = TimeSpan.FromSeconds(1.05);

    /// <summary>An attempt is given up when nothing moves for so long.</summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Assumed where an upload's progress cannot be seen: a line of 50 kB/s that twelve uploads share.</summary>
    public long UploadBytesPerSecondMin { get; init; } = 4 << 10;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    internal TimeSpan SlowestUpload(long bytes) => TimeSpan.FromSeconds(Math.Min((double)bytes / UploadBytesPerSecondMin, 30 * 86_400));

    internal TimeSpan DelayAfter(int attempt)
    {
        var delay = Delay * Math.Pow(2, Math.Min(attempt - 1, 20));
        return delay < DelayMax ? delay : DelayMax;
    }
}
