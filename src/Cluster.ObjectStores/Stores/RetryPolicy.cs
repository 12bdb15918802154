namespace Cluster.Storage.Archive.Stores;

/// <summary>
/// Retry counts, delays and timeouts for transient errors. A request has one count of attempts, however many layers surround it: once the
/// layer that repeats it has given up, no other repeats it.
/// </summary>
public sealed record RetryPolicy
{
    private const int BusyAttempts = 5;
    private const int GivenUp = int.MaxValue;
    private const string AttemptsKey = "Cluster.Attempts";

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

    /// <summary>Returns the error that replaces <paramref name="cause"/>, with its count of attempts.</summary>
    internal static ObjectStoreException Translated(Exception cause, ObjectStoreException error)
    {
        error.Data[AttemptsKey] = cause.Data[AttemptsKey];
        return error;
    }

    /// <summary>Repeats a step, which gets the number of its attempt, after a transient <see cref="ObjectStoreException"/>.</summary>
    internal Task<T> RunAsync<T>(Func<int, Task<T>> step, CancellationToken cancellation) =>
        RunAsync(step, static error => error is ObjectStoreException { IsTransient: true }, cancellation);

    internal Task<T> RunAsync<T>(Func<int, Task<T>> step, Func<Exception, bool> isTransient, CancellationToken cancellation) =>
        RepeatAsync(step, isTransient, Attempts, DelayAfter, cancellation);

    /// <summary>A throttled request has had no effect, so it is repeated even if <see cref="Attempts"/> allows no retry.</summary>
    internal Task<T> WhileBusyAsync<T>(Func<Task<T>> send, Func<Exception, bool> isBusy, CancellationToken cancellation) =>
        RepeatAsync(_ => send(), isBusy, Math.Max(Attempts, BusyAttempts), BusyDelayAfter, cancellation);

    internal TimeSpan DelayAfter(int attempt)
    {
        var delay = Delay * Math.Pow(2, Math.Min(attempt - 1, 20));
        return delay < DelayMax ? delay : DelayMax;
    }

    private TimeSpan BusyDelayAfter(int attempt) => BusyDelay * (1 + (attempt * Random.Shared.NextDouble() / 2));

    private async Task<T> RepeatAsync<T>(
        Func<int, Task<T>> step, Func<Exception, bool> mayHelp, int attempts, Func<int, TimeSpan> delay, CancellationToken cancellation)
    {
        for (var (round, made) = (1, 0L); ; round++)
        {
            try
            {
                return await step(round).ConfigureAwait(false);
            }
            catch (Exception error) when (error is not OperationCanceledException || !cancellation.IsCancellationRequested)
            {
                made += error.Data[AttemptsKey] as int? ?? 1;
                var helps = mayHelp(error);
                if (!helps || made >= attempts)
                {
                    if (round > 1)
                        error.Data[AttemptsKey] = helps ? GivenUp : (int)Math.Min(made, GivenUp);
                    throw;
                }
            }

            await Task.Delay(delay(round), Time, cancellation).ConfigureAwait(false);
        }
    }
}
