namespace Cluster.Storage.Archive.Stores;

/// <summary>Retry counts, delays and timeouts for transient errors.</summary>
public sealed record RetryPolicy
{
    public int Attempts { get; init; } = 5;

    /// <summary>The delay before the first retry. Doubles with each further retry.</summary>
    public TimeSpan Delay { get; init; } = TimeSpan.FromMilliseconds(200);

    public TimeSpan DelayMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The minimum delay after a server asks to slow down. Some servers allow one write per second to a name.</summary>
    public TimeSpan BusyDelay { get; init; } = TimeSpan.FromSeconds(1.05);

    /// <summary>An attempt is aborted after this long without progress.</summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The rate assumed when progress is not visible: a 50 kB/s link shared by twelve uploads.</summary>
    public long UploadBytesPerSecondMin { get; init; } = 4 << 10;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    internal TimeSpan SlowestUpload(long bytes) => TimeSpan.FromSeconds(Math.Min((double)bytes / UploadBytesPerSecondMin, 30 * 86_400));

    internal TimeSpan BusyDelayAfter(int attempt) => BusyDelay * (1 + (attempt * Random.Shared.NextDouble() / 2));

    internal TimeSpan DelayAfter(int attempt)
    {
        var delay = Delay * Math.Pow(2, Math.Min(attempt - 1, 20));
        return delay < DelayMax ? delay : DelayMax;
    }
}
