using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json;
using Cluster.Server.Sqlite;
using Cluster.Shards.PageLogs;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>The page log of a database, read from any node over HTTP. Its URL is cluster://HOST:PORT/NAME.</summary>
internal sealed class HttpPageLog : IPageLogReader, IDisposable
{
    /// <summary>Outlasts an election.</summary>
    private static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly HttpClient _client;

    /// <exception cref="SettingsException">The URL is malformed.</exception>
    public HttpPageLog(string url) => (Name, _client) = (url, AdminClient.OpenNamed(url, SqliteEndpoint.Path, TimeSpan.FromSeconds(30)));

    public string Name { get; }

    public static bool IsUrl(string text) =>
        text.StartsWith("cluster://", StringComparison.OrdinalIgnoreCase)
        || text.StartsWith("https://", StringComparison.OrdinalIgnoreCase);

    public async Task<IReadOnlyList<PageLogEntry>> ListAsync(int level, long after, CancellationToken cancellation)
    {
        byte[] body = await GetAsync($"ltx/{level}?after={after}", cancellation).ConfigureAwait(false);
        try
        {
            var files = ApiJson.Read<LevelDocument>(body).Files;
            return [.. files.Select(file => new PageLogEntry(level, file.MinTxid, file.MaxTxid, file.Bytes, file.Time))];
        }
        catch (JsonException)
        {
            throw new PageLogException(
                PageLogProblem.Unreadable, "the reply is not a list of files; check that this is a node's HTTP port");
        }
    }

    public Task<byte[]> ReadPartAsync(int level, long last, long part, CancellationToken cancellation) =>
        GetAsync($"ltx/{level}/{last}/{part}", cancellation);

    public void Dispose() => _client.Dispose();

    /// <summary>Repeats a request that the shard could not serve, so that a change of leader does not end a restore.</summary>
    private async Task<HttpResponseMessage> SendAsync(HttpMethod method, string path, CancellationToken cancellation)
    {
        for (Stopwatch? failing = null; ; failing ??= Stopwatch.StartNew())
        {
            using var request = new HttpRequestMessage(method, path);
            var response = await _client.SendAsync(request, cancellation).ConfigureAwait(false);
            bool mayHaveDeleted = method == HttpMethod.Delete && failing is not null && response.StatusCode == HttpStatusCode.NotFound;
            bool isRepeated = response.StatusCode == HttpStatusCode.ServiceUnavailable && !(failing?.Elapsed > RetryTime);
            if (!isRepeated && !mayHaveDeleted) return response;
            response.Dispose();
            if (mayHaveDeleted)
            {
                throw new PageLogException(
                    PageLogProblem.NotFound, $"the cluster has no database at {Name} now. An interrupted attempt may have deleted it");
            }

            await Task.Delay(RetryDelay, cancellation).ConfigureAwait(false);
        }
    }

    private async Task<byte[]> GetAsync(FormattableString path, CancellationToken cancellation) =>
        (await RequestAsync(HttpMethod.Get, path.ToString(CultureInfo.InvariantCulture), cancellation).ConfigureAwait(false)).Body;

    /// <summary>An idempotent request below the database's URL.</summary>
    public async Task<(HttpStatusCode Status, byte[] Body)> RequestAsync(HttpMethod method, string path, CancellationToken cancellation)
    {
        try
        {
            using var response = await SendAsync(method, path, cancellation).ConfigureAwait(false);
            byte[] body = await response.Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
            if (response.IsSuccessStatusCode) return (response.StatusCode, body);
            var problem = response.StatusCode switch
            {
                HttpStatusCode.NotFound => PageLogProblem.NotFound,
                HttpStatusCode.ServiceUnavailable => PageLogProblem.Unavailable,
                _ => PageLogProblem.Unreadable,
            };
            throw new PageLogException(problem, $"HTTP {(int)response.StatusCode}: {ApiError.TextOf(body)}");
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !cancellation.IsCancellationRequested)
        {
            throw new PageLogException(
                PageLogProblem.Unavailable, $"{e.GetBaseException().Message}; expected the HTTP port of a running node");
        }
    }
}
