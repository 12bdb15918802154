using Cluster.ObjectStores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Actors.Archive;

/// <summary>
/// Pings an external monitor while archiving is healthy. The monitor alerts on missing pings, so it also detects a dead node.
/// </summary>
internal sealed class ArchiveHeartbeat(ArchiveContext archive) : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly HttpClient _client = new(new SocketErrorHandler(new HttpClientHandler())) { Timeout = Patience };

    /// <summary>The maximum age of an unarchived record. One late upload should not page anyone.</summary>
    private TimeSpan GapMax => archive.Settings.RpoTarget * 5 + TimeSpan.FromSeconds(30);

    /// <summary>A heartbeat URL is configured and archiving is healthy.</summary>
    public bool HasGoodNews =>
        archive.Settings.HeartbeatUrl is not null && archive.Report is { IsWell: true, Address: not null }
        && archive.Report.Restorable?.Problem is null && archive.TestRestoreFailure is null
            && archive.Report.Shards.All(shard => shard.GapAge <= GapMax);

    public async Task BeatAsync(CancellationToken cancellation)
    {
        var url = archive.Settings.HeartbeatUrl!;
        try
        {
            using var answer = await _client.GetAsync(url, cancellation).ConfigureAwait(false);
            answer.EnsureSuccessStatusCode();
        }
        catch (Exception e) when (e is HttpRequestException || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            throw new ObjectStoreException(ObjectStoreProblem.Unavailable, "tell", url.Host,
                $"the archive heartbeat (cluster.archive.heartbeat-url) failed: {e.Message}", e);
        }
    }

    public void Dispose() => _client.Dispose();
}
