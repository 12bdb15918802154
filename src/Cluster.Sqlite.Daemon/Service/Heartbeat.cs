using Microsoft.Extensions.Logging;

namespace Cluster.Node.CommandLine.Sqlite;

/// <summary>Requests a URL once per interval, as long as every running database has synced within that interval.</summary>
internal sealed class Heartbeat(Uri url, TimeSpan interval, DatabaseRegistry databases, ILogger log, TimeProvider time)
{
    private long? _sentAt;

    public async Task RunAsync(CancellationToken stop)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), time);
        while (await timer.WaitForNextTickAsync(stop).ConfigureAwait(false)) await SendIfDueAsync(stop).ConfigureAwait(false);
    }

    public async Task SendIfDueAsync(CancellationToken cancellation)
    {
        if ((_sentAt is { } at && time.GetElapsedTime(at) < interval) || !databases.WatchErrors.IsEmpty) return;
        var running = Array.FindAll(databases.All, database => database.Replicator is not null);
        if (running is [] || !running.All(database => time.GetUtcNow() - database.Status.LastSyncAt < interval)) return;

        _sentAt = time.GetTimestamp();
        using var client = new HttpClient { Timeout = TimeSpan.FromSeconds(30) };
        try
        {
            using var response = await client.GetAsync(url, HttpCompletionOption.ResponseHeadersRead, cancellation).ConfigureAwait(false);
            response.EnsureSuccessStatusCode();
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !cancellation.IsCancellationRequested)
        {
            // The path of such a URL is a secret.
            log.LogWarning("the heartbeat to {Host} failed: {Reason}", url.Host, e.Message);
        }
    }
}
