using System.Diagnostics;
using Cluster.ObjectStores;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite;

/// <summary>Requests a URL once per interval, as long as each of some databases has synced within that interval.</summary>
/// <param name="url">Gets a GET.</param>
/// <param name="interval">Between two requests.</param>
/// <param name="statuses">Of the databases at that moment. Without any, nothing is requested.</param>
/// <param name="logger">Gets the failed requests.</param>
public sealed class SqliteHeartbeat(Uri url, TimeSpan interval, Func<IEnumerable<SqliteReplicationStatus>> statuses, ILogger logger)
{
    private long? _sentAt;

    /// <summary>Runs until it is cancelled, which throws.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (await timer.WaitForNextTickAsync(cancellation).ConfigureAwait(false))
            await SendIfDueAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>One step of <see cref="RunAsync"/>, for an application with its own schedule. One call at a time.</summary>
    public async Task SendIfDueAsync(CancellationToken cancellation = default)
    {
        if (_sentAt is { } at && Stopwatch.GetElapsedTime(at) < interval) return;
        if (statuses().ToList() is not [_, ..] all || !all.All(status => DateTimeOffset.UtcNow - status.LastSyncAt < interval)) return;

        _sentAt = Stopwatch.GetTimestamp();
        using var client = new HttpClient(new SocketErrorHandler(new HttpClientHandler())) { Timeout = TimeSpan.FromSeconds(30) };
        try
        {
            using var response = await client.GetAsync(url, HttpCompletionOption.ResponseHeadersRead, cancellation).ConfigureAwait(false);
            response.EnsureSuccessStatusCode();
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !cancellation.IsCancellationRequested)
        {
            // The path of such a URL is a secret.
            logger.LogWarning("the heartbeat to {Host} failed: {Reason}", url.Host, e.Message);
        }
    }
}
