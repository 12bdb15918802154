using System.Net.Http.Headers;

namespace Cluster.Sqlite.Client;

/// <summary>Asks the local node whether its replica file has every acknowledged commit (docs/formats/sql-session.md). Any thread.</summary>
internal sealed class ReplicaCheck
{
    public const string Behind = "behind";

    private const int PauseMillis = 5000, ReplyBytesMax = 1024;

    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(1);

    private readonly Uri _url;
    private readonly AuthenticationHeaderValue? _credentials;
    private readonly SharedProbe<string?> _probe;
    private readonly SharedConnections _connections;
    private long _pausedUntil;

    public ReplicaCheck(NodeClient client, Uri node, ConnectionSettings settings)
    {
        _url = new Uri(node, $"api/sqlite/{Uri.EscapeDataString(settings.Database)}/replica?state=true");
        _credentials = settings.Credentials;
        _probe = new(ExchangeAsync, settings.TimeoutSeconds);
        _connections = client.Shared;
    }

    /// <summary>
    /// <see cref="Behind"/>, or null without an answer. If the file is current, its <see cref="ReplicaFile.Name"/>, a space and the name of
    /// its state.
    /// </summary>
    public Task<string?> AskAsync(Call call) =>
        Environment.TickCount64 < Volatile.Read(ref _pausedUntil) ? Task.FromResult<string?>(null) : _probe.AskAsync(call);

    public static HttpClient NewHttp(HttpMessageHandler handler) =>
        new(handler) { Timeout = ReplyTimeout, MaxResponseContentBufferSize = ReplyBytesMax };

    private async Task<string?> ExchangeAsync(Call call)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, _url);
        request.Headers.Authorization = _credentials;
        try
        {
            using var response = call.IsAsync
                ? await _connections.AsynchronousChecks.SendAsync(request, call.Cancellation).ConfigureAwait(false)
                : _connections.BlockingChecks.Send(request, call.Cancellation);
            // Both calls have read the whole body, so this does not wait.
            string line = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync().ConfigureAwait(false);
            string answer = line.TrimEnd('\n');
            return answer.Split(' ') is [Behind] or [_, _, _] ? answer : throw new IOException("the reply names no state");
        }
        catch (Exception error) when (error is HttpRequestException or IOException or OperationCanceledException)
        {
            call.Cancellation.ThrowIfCancellationRequested();
            Volatile.Write(ref _pausedUntil, Environment.TickCount64 + PauseMillis);
            return null; // The writer is asked instead, and its reply says what is wrong.
        }
    }
}
