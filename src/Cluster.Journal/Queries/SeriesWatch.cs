using System.Globalization;

namespace Akka.Persistence.Replicated;

/// <summary>Waits for new entries of a series in the partitions of one shard. A blocked connection is busy, so it has its own.</summary>
internal sealed class SeriesWatch(Store store, string series, Partition[] partitions, CancellationToken life)
{
    private readonly Route _route = new(store.Settings, life);
    private Task<long>? _wait;

    /// <summary>
    /// Completes with the highest number, at the latest when there is one above <paramref name="last"/>, which must never fall.
    /// It also completes with 0 after a while, which shows that the node is still there.
    /// </summary>
    public Task<long> WaitAsync(long last) =>
        _wait is null || (_wait.IsCompletedSuccessfully && _wait.Result <= last) ? _wait = AskAsync(last) : _wait;

    private async Task<long> AskAsync(long last)
    {
        string seconds = (store.Settings.Timeout.TotalSeconds / 6).ToString(CultureInfo.InvariantCulture);
        var request = Request.Of("JOURNAL.WAIT", seconds, series).Add(partitions.Length);
        foreach (var partition in partitions) request.Add(partition.Key);
        foreach (var _ in partitions) request.Add(last);
        return (await _route.CallAsync(request).ConfigureAwait(false)).Number;
    }
}
