using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Replication;

/// <summary>Repeats a background job. After a failure it backs off, and it logs a repeated error only now and then.</summary>
internal sealed class RetryLoop(string path, string job, SqliteReplicatorOptions options)
{
    private static readonly TimeSpan BackoffMax = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(30);

    private volatile Exception? _error;
    private volatile TaskCompletionSource _recovered = new();

    /// <summary>Of the last run.</summary>
    public Exception? Error => _error;

    /// <param name="run">Returns the pause before its next run.</param>
    /// <param name="firstBackoff">Doubles with every further failure.</param>
    /// <param name="stop">Ends the loop without an exception.</param>
    public Task Start(Func<Task<TimeSpan>> run, TimeSpan firstBackoff, CancellationToken stop) => Task.Run(async () =>
    {
        var pause = TimeSpan.Zero;
        long loggedAt = 0;
        while (!stop.IsCancellationRequested)
        {
            try
            {
                pause = await run().ConfigureAwait(false);
                ClearError();
            }
            catch (Exception e)
            {
                if (stop.IsCancellationRequested) return;
                pause = TimeSpan.FromTicks(Math.Min(BackoffMax.Ticks, _error is null ? firstBackoff.Ticks : 2 * pause.Ticks));
                if (_error is null || options.Time.GetElapsedTime(loggedAt) >= LogInterval)
                {
                    options.Logger.LogError("{Path}: {Job} failed and will be retried: {Reason}", path, job, e.Message);
                    loggedAt = options.Time.GetTimestamp();
                }

                _recovered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                _error = e;
                await _recovered.Task.WaitAsync(pause, options.Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            if (pause > TimeSpan.Zero) await Task.Delay(pause, options.Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }, CancellationToken.None);

    /// <summary>Also ends the back-off.</summary>
    public void ClearError()
    {
        if (Interlocked.Exchange(ref _error, null) is null) return;
        _recovered.TrySetResult();
        options.Logger.LogInformation("{Path}: {Job} works again", path, job);
    }
}
