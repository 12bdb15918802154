using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using Cluster.Platform.Threading;
using Google;
using Google.Apis.Http;
using Google.Apis.Storage.v1;
using Google.Apis.Upload;
using GoogleObject = Google.Apis.Storage.v1.Data.Object;

namespace Cluster.ObjectStores.Stores;

/// <summary>
/// Stores objects through Google's client for Cloud Storage, with generations as tags. The server publishes an object when its last byte
/// has arrived, its MD5 matches and its condition holds (IObjectStore.O1). A crash leaves an upload session, which expires in a week.
/// </summary>
internal sealed class GoogleCloudStore : HttpObjectStore
{
    private const string ContentType = "application/octet-stream";

    private readonly string _server;
    private readonly StorageService _service;

    public GoogleCloudStore(StoreLocation location) : base(location, static query => query == "?alt=media")
    {
        if ((location.AccessKey ?? location.SecretKey) is not null)
            throw StoreUrl.Invalid("gs:// takes no access key; with an HMAC key use s3://BUCKET/PATH?endpoint=storage.googleapis.com");
        var emulator = location.Endpoint is null ? location.Variable("STORAGE_EMULATOR_HOST") : null;
        var server = emulator is null
            ? location.Endpoint ?? new Uri("https://storage.googleapis.com")
            : StoreUrl.ParseEndpoint(emulator.Contains("://", StringComparison.Ordinal) ? emulator : $"http://{emulator}");
        _server = server.AbsoluteUri.TrimEnd('/');

        // The machine's own credentials go neither to an emulator nor over plain HTTP.
        var tokens = location.Parameters.ContainsKey("credentials") || (emulator is null && server.Scheme == "https")
            ? new GoogleTokens(GoogleTokens.NamedFile(location), location)
            : null;
        _service = new StorageService(new()
        {
            BaseUri = $"{_server}/storage/v1/", GZipEnabled = false, MaxUrlLength = 0,
            HttpClientFactory = new Connection(location, _server, tokens) { InnerHandler = Handler },
        });
    }

    public override string Address => $"bucket {Location.Bucket} at {_server}";

    public override string UnusedTag => "1";

    /// <summary>The client's own upload always begins a session, which takes a second request.</summary>
    protected override Task<string?> PutWholeAsync(
        string name, ObjectContent content, byte[] md5, PutCondition condition, CancellationToken cancellation) => SendAsync(async () =>
    {
        var match = GenerationOf(condition) is { } generation ? $"&ifGenerationMatch={generation}" : "";
        using var parts = new MultipartContent("related")
        {
            new StringContent(_service.SerializeObject(Describe(name, content, md5)), new MediaTypeHeaderValue("application/json")),
            new StreamContent(content.Open()) { Headers = { ContentType = new(ContentType), ContentLength = content.Length } },
        };
        using var response = await _service.HttpClient
            .PostAsync($"{_server}/?uploadType=multipart&name={Uri.EscapeDataString(name)}{match}", parts, cancellation)
            .ConfigureAwait(false);
        return response.IsSuccessStatusCode
            ? $"{(await _service.DeserializeResponse<GoogleObject>(response).ConfigureAwait(false))?.Generation}"
            : response.StatusCode == HttpStatusCode.PreconditionFailed && condition != PutCondition.None ? null
            : throw await RefusalAsync(response).ConfigureAwait(false);
    }, cancellation);

    protected override async Task<string?> PutLargeAsync(
        string name, ObjectContent content, PutCondition condition, CancellationToken cancellation)
    {
        var md5 = await WorkerPool.Shared.RunAsync(() => content.CheckedMd5(name), cancellation).ConfigureAwait(false);
        return await UploadAsync(name, content, md5, condition, cancellation).ConfigureAwait(false);
    }

    protected override Task<Body?> GetAsync(string name, long offset, long? count, CancellationToken cancellation) =>
        SendAsync(() => GetOnceAsync(name, offset, count, cancellation), cancellation);

    protected override async Task<StoredObject> HeadAsync(string name, CancellationToken cancellation)
    {
        var found = await SendAsync(() => _service.Objects.Get(Location.Bucket, name).ExecuteAsync(cancellation), cancellation)
            .ConfigureAwait(false);
        return new StoredObject(name, SizeOf(found), $"{found.Generation}") { Metadata = found.Metadata?.AsReadOnly() };
    }

    protected override async Task<(List<StoredObject> Items, string? Next)> ListPageAsync(
        string prefix, string? from, string? token, CancellationToken cancellation)
    {
        var list = _service.Objects.List(Location.Bucket);
        (list.Prefix, list.StartOffset, list.PageToken, list.Fields) = (prefix, from, token, "items(name,size,timeCreated),nextPageToken");
        var page = await SendAsync(() => list.ExecuteAsync(cancellation), cancellation).ConfigureAwait(false)
            ?? throw new IOException("the response is empty");
        var items = page.Items?.Select(item => new StoredObject(item.Name, SizeOf(item), null) { Modified = TimeOf(item.TimeCreatedRaw) });
        return ([.. items ?? []], page.NextPageToken);
    }

    protected override Task RemoveAsync(string name, CancellationToken cancellation) =>
        SendAsync(() => _service.Objects.Delete(Location.Bucket, name).ExecuteAsync(cancellation), cancellation);

    /// <summary>The client's own message may quote a whole response.</summary>
    protected override (ObjectStoreProblem Problem, string Reason) Classify(Exception error) => error switch
    {
        GoogleApiException { HttpStatusCode: 0 } => (ObjectStoreProblem.Unavailable, "the response cannot be parsed"),
        GoogleApiException { HttpStatusCode: var status } refusal when (refusal.Error?.Message ?? $"{status}") is var text => (
            status == HttpStatusCode.BadRequest && text.Contains("MD5", StringComparison.Ordinal)
                ? ObjectStoreProblem.Mismatch
                : ObjectStoreException.ProblemOf((int)status),
            $"{text} ({(int)status})"),
        _ => base.Classify(error),
    };

    private static GoogleObject Describe(string name, ObjectContent content, byte[] md5) => new()
    {
        Name = name, ContentType = ContentType, Md5Hash = Convert.ToBase64String(md5), Metadata = content.Metadata.ToDictionary(),
    };

    private static long? GenerationOf(PutCondition condition) =>
        condition.IsCreate ? 0 : condition.Tag is { } tag ? long.Parse(tag, CultureInfo.InvariantCulture) : null;

    private static long SizeOf(GoogleObject? item) => (long?)item?.Size ?? throw new IOException("the response lacks the object's size");

    /// <summary>The client's parser refuses the zones that emulators write.</summary>
    private static DateTimeOffset? TimeOf(string? text) => text is null ? null : DateTimeOffset.Parse(text, CultureInfo.InvariantCulture);

    /// <summary>The client's own download writes to a stream, and callers need one to read from.</summary>
    private async Task<Body?> GetOnceAsync(string name, long offset, long? count, CancellationToken cancellation)
    {
        var get = _service.Objects.Get(Location.Bucket, name);
        get.Alt = ObjectsResource.GetRequest.AltEnum.Media;
        using var request = get.CreateRequest();
        request.Headers.Range = offset > 0 || count is not null ? new RangeHeaderValue(offset, offset + count - 1) : null;
        var response = await _service.HttpClient.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation)
            .ConfigureAwait(false);
        if (response is { IsSuccessStatusCode: true, Content.Headers.ContentLength: { } length }
            && response.Headers.NonValidated.TryGetValues("x-goog-generation", out var generation))
        {
            var content = await response.Content.ReadAsStreamAsync(CancellationToken.None).ConfigureAwait(false);
            return new Body(content, length, generation.ToString(), response.StatusCode == HttpStatusCode.PartialContent, response);
        }

        using (response)
        {
            if (response.IsSuccessStatusCode)
                throw new IOException("the response lacks the object's length or generation");
            return response.StatusCode == HttpStatusCode.RequestedRangeNotSatisfiable
                ? null
                : throw await RefusalAsync(response).ConfigureAwait(false);
        }
    }

    private async Task<GoogleApiException> RefusalAsync(HttpResponseMessage response) => new(_service.Name)
    {
        HttpStatusCode = response.StatusCode, Error = await _service.DeserializeError(response).ConfigureAwait(false),
    };

    private async Task<string?> UploadAsync(
        string name, ObjectContent content, byte[] md5, PutCondition condition, CancellationToken cancellation)
    {
        using var body = content.Open();
        var upload = _service.Objects.Insert(Describe(name, content, md5), Location.Bucket, body, ContentType);
        (upload.Name, upload.ChunkSize, upload.IfGenerationMatch) = (name, WholeBytesMax, GenerationOf(condition));
        long arrived = 0;

        // The client would send a chunk for ever if the server kept none of it.
        upload.ProgressChanged += progress => arrived = progress.Status != UploadStatus.Uploading ? arrived
            : progress.BytesSent > arrived ? progress.BytesSent
            : throw new IOException("the upload makes no progress");
        try
        {
            while (!await RetryAsync(_ => ContinueAsync(), cancellation).ConfigureAwait(false))
                await Task.Delay(Location.Retries.DelayAfter(1), Location.Retries.Time, cancellation).ConfigureAwait(false);
            return $"{upload.ResponseBody?.Generation}";
        }
        catch (GoogleApiException error) when (error.HttpStatusCode == HttpStatusCode.PreconditionFailed && condition != PutCondition.None)
        {
            return null;
        }

        // After a failure the client asks how much has arrived. False: a chunk has, so the failure of the next one starts a new count.
        Task<bool> ContinueAsync() => SendAsync(async () =>
        {
            var before = arrived;
            var progress = await upload.ResumeAsync(cancellation).ConfigureAwait(false);
            if (progress.Exception is { } error && arrived > before && Classify(error).Problem == ObjectStoreProblem.Unavailable)
                return false;
            progress.ThrowOnFailure();
            return true;
        }, cancellation);
    }

    /// <summary>Repeats a throttled request, which has had no effect. Google allows one write a second to a name.</summary>
    private Task<T> SendAsync<T>(Func<Task<T>> send, CancellationToken cancellation) => Location.Retries.WhileBusyAsync(
        send, static error => error is GoogleApiException { HttpStatusCode: HttpStatusCode.TooManyRequests }, cancellation);

    /// <summary>Sends each of the client's requests once, and only to the store's server.</summary>
    private sealed class Connection(StoreLocation location, string server, GoogleTokens? tokens)
        : DelegatingHandler, Google.Apis.Http.IHttpClientFactory
    {
        public ConfigurableHttpClient CreateHttpClient(CreateHttpClientArgs args) =>
            new(new ConfigurableMessageHandler(this) { NumTries = 1, FollowRedirect = false }) { Timeout = Timeout.InfiniteTimeSpan };

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            // For an upload the client drops the endpoint's path, and then goes wherever the server says.
            if (request.Method == HttpMethod.Post || request.Method == HttpMethod.Put)
                request.RequestUri = new(
                    $"{server}/upload/storage/v1/b/{Uri.EscapeDataString(location.Bucket)}/o{request.RequestUri!.Query}");
            var retries = location.Retries;
            if (tokens?.GetAsync(cancellationToken).WaitAsync(retries.AttemptTimeout, retries.Time, cancellationToken) is { } token)
                request.Headers.Authorization = new("Bearer", await token.ConfigureAwait(false));
            var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            if (request.Method != HttpMethod.Put || response.StatusCode is not (HttpStatusCode.NotFound or HttpStatusCode.Gone))
                return response;
            response.Dispose();
            throw new ObjectStoreException(ObjectStoreProblem.Unavailable, "put", location.ToString(), "the server has dropped the upload");
        }
    }
}
