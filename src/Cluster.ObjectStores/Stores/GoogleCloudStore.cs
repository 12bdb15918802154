using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;

namespace Cluster.Storage.Archive.Stores;

/// <summary>
/// Stores objects through the JSON API of Google Cloud Storage, with generations as tags. The server publishes an object when its last byte
/// has arrived, its MD5 matches and its condition holds (IObjectStore.O1). A crash leaves an upload session, which expires in a week.
/// </summary>
internal sealed class GoogleCloudStore : HttpObjectStore
{
    private const string ContentType = "application/octet-stream";
    private const HttpStatusCode Incomplete = HttpStatusCode.PermanentRedirect;

    private readonly string _server;
    private readonly string _objects;
    private readonly GoogleTokens? _tokens;

    public GoogleCloudStore(StoreLocation location) : base(location, static query => query == "?alt=media")
    {
        if ((location.AccessKey ?? location.SecretKey) is not null)
            throw StoreUrl.Invalid("gs:// takes no access key; with an HMAC key use s3://BUCKET/PATH?endpoint=storage.googleapis.com");
        var emulator = location.Endpoint is null ? location.Variable("STORAGE_EMULATOR_HOST") : null;
        var server = emulator is null
            ? location.Endpoint ?? new Uri("https://storage.googleapis.com")
            : StoreUrl.ParseEndpoint(emulator.Contains("://", StringComparison.Ordinal) ? emulator : $"http://{emulator}");
        (_server, _objects) = (server.AbsoluteUri.TrimEnd('/'), $"storage/v1/b/{Uri.EscapeDataString(location.Bucket)}/o");

        // The machine's own credentials go neither to an emulator nor over plain HTTP.
        if (location.Parameters.TryGetValue("credentials", out var file) || (emulator is null && server.Scheme == "https"))
            _tokens = new GoogleTokens(file ?? location.Variable("GOOGLE_APPLICATION_CREDENTIALS"), location);
    }

    public override string Address => $"bucket {Location.Bucket} at {_server}";

    public override string UnusedTag => "1";

    protected override async Task<string?> PutWholeAsync(
        string name, ObjectContent content, byte[] md5, PutCondition condition, CancellationToken cancellation)
    {
        using var response = await SendAsync(HttpMethod.Post, UploadUrl("multipart", name, condition), cancellation,
            request => request.Content = new MultipartContent("related") { Describe(name, content, md5), BytesFrom(content, 0) })
            .ConfigureAwait(false);
        return await PublishedAsync(response, condition).ConfigureAwait(false);
    }

    protected override async Task<string?> PutLargeAsync(
        string name, ObjectContent content, PutCondition condition, CancellationToken cancellation)
    {
        var md5 = await WorkerPool.Shared.RunAsync(() => content.CheckedMd5(name), cancellation).ConfigureAwait(false);
        using var started = await SendAsync(HttpMethod.Post, UploadUrl("resumable", name, condition), cancellation,
            request => request.Content = Describe(name, content, md5)).ConfigureAwait(false);
        if (!started.IsSuccessStatusCode)
            return await PublishedAsync(started, condition).ConfigureAwait(false);

        // Only the query is taken, so that the token goes to no other server.
        var session = $"upload/{_objects}{started.Headers.Location?.Query ?? throw new IOException("the response names no upload")}";
        return await RetryAsync(async attempt =>
        {
            using var response = await ContinueAsync(session, content, isResumed: attempt > 1, cancellation).ConfigureAwait(false);
            return response.StatusCode is Incomplete or HttpStatusCode.NotFound or HttpStatusCode.Gone
                ? throw new IOException($"the upload was not completed ({(int)response.StatusCode})")
                : await PublishedAsync(response, condition).ConfigureAwait(false);
        }, cancellation).ConfigureAwait(false);
    }

    protected override async Task<Body?> GetAsync(string name, long offset, long? count, CancellationToken cancellation)
    {
        var range = offset > 0 || count is not null ? new RangeHeaderValue(offset, offset + count - 1) : null;
        var response = await SendAsync(
            HttpMethod.Get, $"download/{UrlOf(name)}?alt=media", cancellation, request => request.Headers.Range = range)
            .ConfigureAwait(false);
        if (response is { IsSuccessStatusCode: true, Content.Headers.ContentLength: { } length }
            && response.Headers.NonValidated.TryGetValues("x-goog-generation", out var generation))
        {
            var content = await response.Content.ReadAsStreamAsync(CancellationToken.None).ConfigureAwait(false);
            return new Body(content, length, generation.ToString(), response.StatusCode == HttpStatusCode.PartialContent, response);
        }

        using (response)
        {
            if (response.StatusCode == HttpStatusCode.RequestedRangeNotSatisfiable)
                return null;
            await CheckAsync(response).ConfigureAwait(false);
            throw new IOException("the response lacks the object's length or generation");
        }
    }

    protected override async Task<StoredObject> HeadAsync(string name, CancellationToken cancellation)
    {
        using var response = await SendAsync(HttpMethod.Get, UrlOf(name), cancellation).ConfigureAwait(false);
        var found = await ReadAsync(response).ConfigureAwait(false);
        return new StoredObject(name, SizeOf(found), $"{found["generation"]}")
        {
            Metadata = found["metadata"]?.AsObject().ToDictionary(pair => pair.Key, pair => $"{pair.Value}"),
        };
    }

    protected override async Task<(List<StoredObject> Items, string? Next)> ListPageAsync(
        string prefix, string? from, string? token, CancellationToken cancellation)
    {
        var url = $"{_objects}?fields=items(name,size,timeCreated),nextPageToken"
            + Parameter("prefix", prefix) + Parameter("startOffset", from) + Parameter("pageToken", token);
        using var response = await SendAsync(HttpMethod.Get, url, cancellation).ConfigureAwait(false);
        var page = await ReadAsync(response).ConfigureAwait(false);
        var items = (page["items"]?.AsArray() ?? []).Select(item =>
            new StoredObject($"{item!["name"]}", SizeOf(item), null) { Modified = (DateTimeOffset?)item["timeCreated"] });
        return ([.. items], (string?)page["nextPageToken"]);
    }

    protected override async Task RemoveAsync(string name, CancellationToken cancellation)
    {
        using var response = await SendAsync(HttpMethod.Delete, UrlOf(name), cancellation).ConfigureAwait(false);
        await CheckAsync(response).ConfigureAwait(false);
    }

    protected override (ObjectStoreProblem Problem, string Reason) Classify(Exception error) =>
        error is HttpRequestException { StatusCode: HttpStatusCode.BadRequest } && error.Message.Contains("MD5", StringComparison.Ordinal)
            ? (ObjectStoreProblem.Mismatch, error.Message)
            : base.Classify(error);

    private static long SizeOf(JsonNode item) => long.Parse($"{item["size"]}", CultureInfo.InvariantCulture);

    private static string Parameter(string name, string? value) => value is null or "" ? "" : $"&{name}={Uri.EscapeDataString(value)}";

    private static StringContent Describe(string name, ObjectContent content, byte[] md5) => new(new JsonObject
    {
        ["name"] = name,
        ["contentType"] = ContentType,
        ["md5Hash"] = Convert.ToBase64String(md5),
        ["metadata"] = new JsonObject(content.Metadata.Select(pair => KeyValuePair.Create(pair.Key, (JsonNode?)pair.Value))),
    }.ToJsonString(), Encoding.UTF8, "application/json");

    private static StreamContent BytesFrom(ObjectContent content, long offset)
    {
        var body = content.Open();
        body.Position = offset;
        return new StreamContent(body) { Headers = { ContentType = new(ContentType) } };
    }

    private static async Task<string?> PublishedAsync(HttpResponseMessage response, PutCondition condition) =>
        response.StatusCode == HttpStatusCode.PreconditionFailed && condition != PutCondition.None
            ? null
            : $"{(await ReadAsync(response).ConfigureAwait(false))["generation"]}";

    private static async Task<JsonNode> ReadAsync(HttpResponseMessage response)
    {
        await CheckAsync(response).ConfigureAwait(false);
        return JsonNode.Parse(await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false))
            ?? throw new IOException("the response is empty");
    }

    private static async Task CheckAsync(HttpResponseMessage response)
    {
        if (response.IsSuccessStatusCode)
            return;
        var text = await response.Content.ReadAsStringAsync().ConfigureAwait(false);
        var message = text is ['{', ..] ? (JsonNode.Parse(text)!["error"] as JsonObject)?["message"]?.ToString() : null;
        throw new HttpRequestException($"{message ?? response.ReasonPhrase} ({(int)response.StatusCode})", null, response.StatusCode);
    }

    private string UrlOf(string name) => $"{_objects}/{Uri.EscapeDataString(name)}";

    private string UploadUrl(string type, string name, PutCondition condition) => $"upload/{_objects}?uploadType={type}"
        + Parameter("name", name) + Parameter("ifGenerationMatch", condition.IsCreate ? "0" : condition.Tag);

    /// <summary>After a failure it asks how much has arrived. A session that has ended answers with its outcome instead.</summary>
    private async Task<HttpResponseMessage> ContinueAsync(
        string session, ObjectContent content, bool isResumed, CancellationToken cancellation)
    {
        long arrived = 0;
        if (isResumed)
        {
            var status = await SendAsync(HttpMethod.Put, session, cancellation,
                request => request.Content = new ByteArrayContent([]) { Headers = { ContentRange = new(content.Length) } })
                .ConfigureAwait(false);
            if (status.Headers.NonValidated.TryGetValues("Range", out var range))
                arrived = RangeHeaderValue.Parse(range.ToString()).Ranges.Single().To + 1 ?? 0;
            if (status.StatusCode != Incomplete || arrived >= content.Length)
                return status;
            status.Dispose();
        }

        return await SendAsync(HttpMethod.Put, session, cancellation, request =>
        {
            request.Content = BytesFrom(content, arrived);
            request.Content.Headers.ContentRange = new(arrived, content.Length - 1, content.Length);
        }).ConfigureAwait(false);
    }

    /// <summary>Repeats a throttled request, which has had no effect. Google allows one write a second to a name.</summary>
    private Task<HttpResponseMessage> SendAsync(
        HttpMethod method, string url, CancellationToken cancellation, Action<HttpRequestMessage>? complete = null) =>
        Location.Retries.WhileBusyAsync(
            () => SendOnceAsync(method, url, complete, cancellation),
            static error => error is HttpRequestException { StatusCode: HttpStatusCode.TooManyRequests },
            cancellation);

    private async Task<HttpResponseMessage> SendOnceAsync(
        HttpMethod method, string url, Action<HttpRequestMessage>? complete, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(method, $"{_server}/{url}");
        if (_tokens?.GetAsync(cancellation).WaitAsync(Location.Retries.AttemptTimeout, Location.Retries.Time, cancellation) is { } token)
            request.Headers.Authorization = new("Bearer", await token.ConfigureAwait(false));
        complete?.Invoke(request);

        // The handler replaces the request's content, so the request would not dispose this.
        using var content = request.Content;
        var response = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation).ConfigureAwait(false);
        if (response.StatusCode == HttpStatusCode.TooManyRequests)
        {
            using (response)
                await CheckAsync(response).ConfigureAwait(false);
        }

        return response;
    }
}
