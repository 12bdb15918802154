using Cluster.Actors.PageLogs;
using Cluster.Server.Backend;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Buckets;

/// <summary>Runs <see cref="BucketExpiry"/> on every node, but loads nothing of buckets while no bucket has had an expiry.</summary>
internal sealed class ExpirySchedule : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    public ExpirySchedule(NodeHandle self, Lazy<ClusterBuckets> buckets, TimeSpan interval, ILogger log) =>
        _running = RunAsync(self, buckets, interval, log);

    /// <summary>A round that is under way ends with the buckets.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
    }

    private async Task RunAsync(NodeHandle self, Lazy<ClusterBuckets> buckets, TimeSpan interval, ILogger log)
    {
        using var timer = new PeriodicTimer(interval);
        using var stopping = _stop.Token.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            if (self.Backend is not { } backend || !self.Topology.Features.Allows(Feature.BucketExpiry)) continue;
            try
            {
                var head = await BucketLog.Of(backend.Router, BucketExpiry.Names).Local.ReadHeadAsync(_stop.Token).ConfigureAwait(false);
                if (BucketLog.Exists(head)) await buckets.Value.Expiry.RunAsync(head).WaitAsync(_stop.Token).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                // An unavailable shard has its own alarms.
                var level = e is PageLogException or OperationCanceledException ? LogLevel.Debug : LogLevel.Warning;
                log.Log(level, "the buckets with an expiry cannot be listed: {Problem}", e.Message);
            }
        }
    }
}
