using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cluster.Actors.PageLogs;
using Cluster.Node.Configuration;
using Cluster.Node.PageLogs;

namespace Cluster.Node.SqliteCluster;

/// <summary>The page log of a database, read from any node over HTTP. Its URL is cluster://HOST:PORT/NAME.</summary>
internal sealed class HttpPageLog : IPageLogReader, IDisposable
{
    /// <summary>Outlasts an election.</summary>
    private static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly HttpClient _client;

    /// <exception cref="SettingsException">The URL is malformed.</exception>
    public HttpPageLog(string url) => (Name, _client) = (url, ClusterUrl.Open(url, SqliteEndpoint.Path, TimeSpan.FromSeconds(30)));

    public string Name { get; }

    public static bool IsUrl(string text) =>
        text.StartsWith("cluster://", StringComparison.OrdinalIgnoreCase)
        || text.StartsWith("https://", StringComparison.OrdinalIgnoreCase);

    public static JsonObject ToJson(PageLogEntry entry) =>
        new() { ["minTxid"] = entry.First, ["maxTxid"] = entry.Last, ["bytes"] = entry.Bytes, ["time"] = entry.Time };

    public async Task<IReadOnlyList<PageLogEntry>> ListAsync(int level, long after, CancellationToken cancellation)
    {
        byte[] body = await GetAsync($"ltx/{level}?after={after}", cancellation).ConfigureAwait(false);
        try
        {
            using var json = JsonDocument.Parse(body);
            return
            [
                .. json.RootElement.GetProperty("files").EnumerateArray().Select(file => new PageLogEntry(
                    level, file.GetProperty("minTxid").GetInt64(), file.GetProperty("maxTxid").GetInt64(),
                    file.GetProperty("bytes").GetInt64(), file.GetProperty("time").GetDateTimeOffset())),
            ];
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new PageLogException(
                PageLogProblem.Unreadable, "the reply is not a list of files; check that this is a node's HTTP port");
        }
    }

    public Task<byte[]> ReadPartAsync(int level, long last, long part, CancellationToken cancellation) =>
        GetAsync($"ltx/{level}/{last}/{part}", cancellation);

    public void Dispose() => _client.Dispose();

    /// <summary>The routes report errors as JSON. The check of the secret reports plain text.</summary>
    internal static string ErrorOf(byte[] body)
    {
        string text = Encoding.UTF8.GetString(body, 0, Math.Min(body.Length, 400)).ReplaceLineEndings("");
        try
        {
            return (JsonNode.Parse(text) as JsonObject)?["error"]?.ToString() ?? text;
        }
        catch (JsonException)
        {
            return text;
        }
    }

    /// <summary>Repeats a request that the shard could not serve, so that a change of leader does not end a restore.</summary>
    private async Task<HttpResponseMessage> SendAsync(string path, CancellationToken cancellation)
    {
        for (Stopwatch? failing = null; ; failing ??= Stopwatch.StartNew())
        {
            var response = await _client.GetAsync(path, cancellation).ConfigureAwait(false);
            if (response.StatusCode != HttpStatusCode.ServiceUnavailable || failing?.Elapsed > RetryTime) return response;
            response.Dispose();
            await Task.Delay(RetryDelay, cancellation).ConfigureAwait(false);
        }
    }

    private async Task<byte[]> GetAsync(FormattableString path, CancellationToken cancellation)
    {
        try
        {
            using var response = await SendAsync(path.ToString(CultureInfo.InvariantCulture), cancellation).ConfigureAwait(false);
            byte[] body = await response.Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
            if (response.IsSuccessStatusCode) return body;
            var problem = response.StatusCode switch
            {
                HttpStatusCode.NotFound => PageLogProblem.NotFound,
                HttpStatusCode.ServiceUnavailable => PageLogProblem.Unavailable,
                _ => PageLogProblem.Unreadable,
            };
            throw new PageLogException(problem, $"HTTP {(int)response.StatusCode}: {ErrorOf(body)}");
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !cancellation.IsCancellationRequested)
        {
            throw new PageLogException(
                PageLogProblem.Unavailable, $"{e.GetBaseException().Message}; expected the HTTP port of a running node");
        }
    }
}
