using Cluster.Server.PageLogHosting;
using Cluster.Shards.PageLogs;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Buckets;

/// <summary>Runs <see cref="BucketExpiry"/> on every node, but loads nothing of buckets while no bucket has had an expiry.</summary>
internal sealed class ExpirySchedule : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    public ExpirySchedule(PageLogHost host, Lazy<ClusterBuckets> buckets, TimeSpan interval, ILogger log) =>
        _running = RunAsync(host, buckets, interval, log);

    /// <summary>A round that is under way ends with the buckets.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
    }

    private async Task RunAsync(PageLogHost host, Lazy<ClusterBuckets> buckets, TimeSpan interval, ILogger log)
    {
        using var timer = new PeriodicTimer(interval);
        using var stopping = _stop.Token.Register(timer.Dispose);
        do
        {
            if (!await timer.WaitForNextTickAsync().ConfigureAwait(false)) return;
        }
        while (host.Self.Backend is null);

        var names = BucketLog.Of(host.Self.Backend.Router, BucketExpiry.Names);
        using var follower = host.Watch.Follow(names, () => host.ShardOf(BucketExpiry.Names), interval / 4);
        var (head, changed) = (default(PageLogHead), Task.CompletedTask);
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                if (head is null || changed.IsCompleted)
                {
                    changed = follower.Changed;
                    head = await names.Local.ReadHeadAsync(_stop.Token).ConfigureAwait(false);
                }

                if (BucketLog.Exists(head)) await buckets.Value.Expiry.RunAsync(head).WaitAsync(_stop.Token).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                // An unavailable shard has its own alarms.
                var level = e is PageLogException or OperationCanceledException ? LogLevel.Debug : LogLevel.Warning;
                log.Log(level, "the buckets with an expiry cannot be listed: {Problem}", e.Message);
                head = null;
            }

            var next = head is null || BucketLog.Exists(head) ? timer.WaitForNextTickAsync().AsTask() : changed.WaitAsync(_stop.Token);
            await next.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
