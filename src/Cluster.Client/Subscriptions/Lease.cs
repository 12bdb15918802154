using System.Diagnostics;
using StackExchange.Redis;

namespace Cluster.Client.Subscriptions;

/// <summary>
/// Chooses the instance that runs a subscription, with the journal's kind of lease (C45). No commit relies on it. One thread at a time.
/// </summary>
internal sealed class Lease(ClusterClient client, string name)
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(10), RetryPause = TimeSpan.FromMilliseconds(250);

    private readonly RedisKey _key = OwnRedis.KeyPrefix + name;
    private readonly string _holder = Guid.NewGuid().ToString("N");

    /// <summary>The timestamp before the last request that was granted.</summary>
    private long _askedAt;

    /// <summary>Why the last renewal has failed. Null if it was answered.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>The holder stops a quarter earlier than the cluster lets another begin.</summary>
    private TimeSpan Left => TimeSpan.FromTicks(Math.Max(0, (Duration * 0.75 - Stopwatch.GetElapsedTime(_askedAt)).Ticks));

    /// <summary>False if another instance has it.</summary>
    public async Task<bool> TryTakeAsync(CancellationToken cancellation)
    {
        long now = Stopwatch.GetTimestamp();
        if (!await AskAsync(Duration).WaitAsync(cancellation).ConfigureAwait(false)) return false;
        _askedAt = now;
        return true;
    }

    /// <summary>Renews the lease until the source is cancelled. It cancels the source when the lease may have ended.</summary>
    public async Task KeepAsync(CancellationTokenSource held)
    {
        for (var pause = Duration / 5; !held.IsCancellationRequested; pause = Failure is null ? Duration / 5 : RetryPause)
        {
            held.CancelAfter(Left);
            try
            {
                await Task.Delay(pause, held.Token).ConfigureAwait(false);
                if (!await TryTakeAsync(held.Token).ConfigureAwait(false)) await held.CancelAsync().ConfigureAwait(false);
                Failure = null;
            }
            catch (Exception failure)
            {
                if (failure is not OperationCanceledException) Failure = failure;
            }
        }
    }

    public Task ReleaseAsync() => AskAsync(TimeSpan.Zero);

    private async Task<bool> AskAsync(TimeSpan duration)
    {
        var reply = await OwnRedis.CallAsync(
            client, database: 0,
            keys => keys.ExecuteAsync("JOURNAL.LEASE", _key, "runner", _holder, (long)duration.TotalMilliseconds)).ConfigureAwait(false);
        return (long)reply == 1;
    }
}
