using static System.Net.HttpStatusCode;

namespace Cluster.ObjectStores.Stores;

/// <summary>Aborts a stalled request with a <see cref="TimeoutException"/>. A slow request that makes progress is never aborted.</summary>
/// <param name="isDownload">Whether a GET with this query asks for an object's content.</param>
internal class StoreHttpHandler(HttpMessageHandler transport, RetryPolicy policy, UploadMeter meter, Func<string, bool> isDownload)
    : DelegatingHandler(new SocketErrorHandler(transport))
{
    /// <summary>A full page of a listing has a few MiB.</summary>
    private const int DocumentBytesMax = 64 << 20;

    private readonly UploadStallTimeout _patience = new(policy);

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var response = await ExchangeAsync(request, cancellationToken).ConfigureAwait(false);
        var isObject = request.Method == HttpMethod.Get && response.IsSuccessStatusCode && isDownload(request.RequestUri!.Query);
        if (!isObject && request.Method != HttpMethod.Head)
            await BufferAsync(response, cancellationToken).ConfigureAwait(false);

        // The refusal is held back, so that whoever repeats the request does so no sooner than the server has asked.
        if (PauseOf(response) is { Ticks: > 0 } pause)
            await Task.Delay(pause < policy.AttemptTimeout ? pause : policy.AttemptTimeout, policy.Time, cancellationToken)
                .ConfigureAwait(false);
        return response;
    }

    /// <summary>A date in Retry-After is by the server's clock.</summary>
    private TimeSpan? PauseOf(HttpResponseMessage response) => response is { StatusCode: TooManyRequests or ServiceUnavailable }
        ? response.Headers.RetryAfter?.Delta ?? response.Headers.RetryAfter?.Date - (response.Headers.Date ?? policy.Time.GetUtcNow())
        : null;

    /// <summary>An SDK parses documents with blocking reads that have no time limit, so it gets them from memory.</summary>
    private async Task BufferAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        using var arriving = response.Content;
        var body = await arriving.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
        response.Content = new StreamContent(new IdleLimitStream(body, policy, cancellation));
        foreach (var (name, values) in arriving.Headers.NonValidated)
            response.Content.Headers.TryAddWithoutValidation(name, values);
        await response.Content.LoadIntoBufferAsync(DocumentBytesMax, cancellation).ConfigureAwait(false);
    }

    private async Task<HttpResponseMessage> ExchangeAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        var (begun, sent, wait) = (policy.Time.GetTimestamp(), 0L, policy.AttemptTimeout);
        using var limit = new CancellationTokenSource(wait, policy.Time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        using var upload = meter.Begin(request.Content?.Headers.ContentLength ?? 0);
        if (request.Content is { } content)
        {
            var body = await content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
            request.Content = new StreamContent(new ProgressStream(body, bytes =>
            {
                sent += bytes;
                upload?.Sent(bytes);
                wait = _patience.After(sent, policy.Time.GetElapsedTime(begun));
                limit.CancelAfter(wait);
            }));
            foreach (var (name, values) in content.Headers.NonValidated)
                request.Content.Headers.TryAddWithoutValidation(name, values);
            request.Content.Headers.ContentLength = content.Headers.ContentLength;
        }

        try
        {
            var response = await base.SendAsync(request, both.Token).ConfigureAwait(false);
            _patience.Arrived(sent, policy.Time.GetElapsedTime(begun));
            return response;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            _patience.TimedOut(sent, wait);
            throw new TimeoutException($"no response and no progress for {wait.TotalSeconds:F0} s, after {sent} bytes were sent");
        }
    }
}
