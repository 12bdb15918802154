using System.Globalization;

namespace Akka.Persistence.Replicated.Queries;

/// <summary>
/// Waits for new entries of a series in the partitions of one shard. A blocked connection is busy, so it has its own while the store has
/// one to spare. The others share the partitions' tails, which cost a read of every new event.
/// </summary>
/// <param name="route">A connection that does not count.</param>
internal sealed class SeriesWatch(Store store, string series, Partition[] partitions, CancellationToken life, Route? route = null)
{
    private Route? _route = route;
    private Task<long>? _wait;

    /// <summary>
    /// Completes with the highest number, at the latest when there is one above <paramref name="last"/>, which must never fall.
    /// It may also complete with 0, which shows that the node is still there.
    /// </summary>
    public Task<long> WaitAsync(long last) =>
        _wait is null || (_wait.IsCompletedSuccessfully && _wait.Result <= last) ? _wait = AskAsync(last) : _wait;

    private async Task<long> AskAsync(long last)
    {
        if (_route is null)
        {
            if (!store.WatchConnections.Wait(0)) return await ShareAsync(last).ConfigureAwait(false);
            _route = new Route(store.Settings, life);
            life.Register(() => store.WatchConnections.Release());
        }

        string seconds = (store.Settings.Timeout.TotalSeconds / 6).ToString(CultureInfo.InvariantCulture);
        var request = Request.Of("JOURNAL.WAIT", seconds, series).Add(partitions.Length);
        foreach (var partition in partitions) request.Add(partition.Key);
        foreach (var _ in partitions) request.Add(last);
        return (await _route.CallAsync(request).ConfigureAwait(false)).Number;
    }

    /// <summary>It looks only once the tails listen, so no entry falls between the two.</summary>
    private async Task<long> ShareAsync(long last)
    {
        var woken = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            await Task.WhenAll(partitions.Select(one => one.Tail.AddAsync(series, woken))).ConfigureAwait(false);
            var request = Request.Of(["JOURNAL.LAST", series, .. partitions.Select(one => one.Key)]);
            long highest = (await partitions[0].CallAsync(request).ConfigureAwait(false)).Items!.Max(one => one.Number);
            if (highest > last) return highest;
            // An event that is deleted before its tail has read it wakes nobody.
            using var timer = new Timer(_ => woken.TrySetResult(null), null, store.Settings.Timeout, Timeout.InfiniteTimeSpan);
            var failure = await woken.Task.WaitAsync(life).ConfigureAwait(false);
            return failure is null ? 0 : throw new IOException(failure.Message, failure);
        }
        finally
        {
            foreach (var partition in partitions) partition.Tail.Remove(series, woken);
        }
    }
}
