using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Cluster.Storage;

namespace Cluster.ObjectStores.Stores;

/// <summary>The contract of <see cref="IObjectStore"/> over the requests of a service. Subclasses let all exceptions propagate.</summary>
internal abstract class HttpObjectStore : IProbedStore
{
    /// <summary>A larger object is sent so that a broken connection does not cost all of it.</summary>
    internal const int WholeBytesMax = 4 << 20;

    private readonly UploadMeter _meter;

    protected HttpObjectStore(StoreLocation location, Func<string, bool> isDownload)
    {
        (Location, _meter) = (location, new UploadMeter(location.Retries.Time));
        var transport = (location.Transport ?? StoreLocation.DefaultTransport)();
        Handler = new StoreHttpHandler(transport, location.Retries, _meter, isDownload);
        Http = new HttpClient(Handler) { Timeout = Timeout.InfiniteTimeSpan };
    }

    public abstract string Address { get; }

    public abstract string UnusedTag { get; }

    public StoreProtections Protections { get; private set; } = StoreProtections.All;

    public bool DetectsStalls => true;

    public long? UploadBytesPerSecond => _meter.BytesPerSecond;

    protected StoreLocation Location { get; }

    protected HttpMessageHandler Handler { get; }

    protected HttpClient Http { get; }

    public async Task ProbeAsync(CancellationToken cancellation) =>
        Protections = await StoreProbe.RunAsync(this, Location.Prefix, cancellation).ConfigureAwait(false);

    public Task<PutResult> PutAsync(string name, ObjectContent content, PutCondition condition, CancellationToken cancellation = default) =>
        OnObjectAsync("put", name, async () =>
        {
            Protections.Require(name, condition);
            var tag = await (content.Length > WholeBytesMax
                ? PutLargeAsync(name, content, condition, cancellation)
                : PutWholeAsync(name, content, content.CheckedMd5(name), condition, cancellation)).ConfigureAwait(false);
            return tag is "" ? throw new IOException("the response does not confirm the upload") : new PutResult(tag is not null, tag);
        }, cancellation);

    public Task PutWithDigestAsync(
        string name, ObjectContent content, byte[] md5, PutCondition condition, CancellationToken cancellation) =>
        OnObjectAsync("put", name, () => PutWholeAsync(name, content, md5, condition, cancellation), cancellation);

    public Task<ObjectDownload> OpenAsync(string name, long offset = 0, CancellationToken cancellation = default) =>
        OpenRangeAsync(name, offset, long.MaxValue, cancellation);

    public Task<ObjectDownload> OpenRangeAsync(string name, long offset, long count, CancellationToken cancellation = default) =>
        OnObjectAsync("open", name, async () =>
        {
            if (await GetAsync(name, offset, count < long.MaxValue - offset ? count : null, cancellation).ConfigureAwait(false) is { } body)
            {
                if (offset == 0 || body.IsPartial)
                {
                    var content = new IdleLimitStream(body.Content, Location.Retries, cancellation, error => Failure("read", name, error));
                    return new ObjectDownload(name, content, Math.Min(count, body.Length), body.Tag, body.Response);
                }

                body.Response.Dispose();
            }

            var found = await HeadAsync(name, cancellation).ConfigureAwait(false);
            if (offset < found.Bytes)
                throw new ObjectStoreException(ObjectStoreProblem.Unsupported, "open", name, "the server ignores the Range header");
            return offset == found.Bytes
                ? new ObjectDownload(name, Stream.Null, 0, found.Tag)
                : throw new ObjectStoreException(ObjectStoreProblem.Invalid, "open", name, $"offset {offset} is beyond its end");
        }, cancellation);

    public Task<StoredObject?> FindAsync(string name, CancellationToken cancellation = default) =>
        UnlessMissingAsync(OnObjectAsync("find", name, () => HeadAsync(name, cancellation), cancellation));

    public IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellation = default) =>
        ListAfterAsync(prefix, "", cancellation);

    public async IAsyncEnumerable<StoredObject> ListAfterAsync(
        string prefix, string after, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        if (!Location.AllowsAnyName)
            ObjectName.CheckPrefix(prefix);
        var from = after.Length > prefix.Length && after.StartsWith(prefix, StringComparison.Ordinal) ? after : null;
        for (string? token = null; ;)
        {
            var (items, next) = await GuardAsync("list", prefix, () => ListPageAsync(prefix, from, token, cancellation), cancellation)
                .ConfigureAwait(false);
            foreach (var item in items.Where(item => string.CompareOrdinal(item.Name, after) > 0))
                yield return item;
            if (string.IsNullOrEmpty(next))
                yield break;
            token = next != token
                ? next
                : throw new ObjectStoreException(ObjectStoreProblem.Unavailable, "list", prefix, "the server repeats a page");
        }
    }

    public Task DeleteAsync(string name, CancellationToken cancellation = default) =>
        UnlessMissingAsync(OnObjectAsync("delete", name, async () =>
        {
            await RemoveAsync(name, cancellation).ConfigureAwait(false);
            return name;
        }, cancellation));

    public ValueTask DisposeAsync()
    {
        Http.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>The new tag. Null only if the condition failed and this call has certainly published nothing.</summary>
    protected abstract Task<string?> PutWholeAsync(
        string name, ObjectContent content, byte[] md5, PutCondition condition, CancellationToken cancellation);

    /// <inheritdoc cref="PutWholeAsync"/>
    protected abstract Task<string?> PutLargeAsync(
        string name, ObjectContent content, PutCondition condition, CancellationToken cancellation);

    /// <summary>Null if the range starts at or beyond the end.</summary>
    protected abstract Task<Body?> GetAsync(string name, long offset, long? count, CancellationToken cancellation);

    protected abstract Task<StoredObject> HeadAsync(string name, CancellationToken cancellation);

    protected abstract Task<(List<StoredObject> Items, string? Next)> ListPageAsync(
        string prefix, string? from, string? token, CancellationToken cancellation);

    protected abstract Task RemoveAsync(string name, CancellationToken cancellation);

    /// <summary>The reason is logged, so it holds no URL, header or signature.</summary>
    protected virtual (ObjectStoreProblem Problem, string Reason) Classify(Exception error) => error switch
    {
        AggregateException several => Classify(several.InnerExceptions[^1]),
        OperationCanceledException => (ObjectStoreProblem.Unavailable, "the request timed out"),
        HttpRequestException { StatusCode: { } status } => (ObjectStoreException.ProblemOf((int)status), error.Message),
        HttpRequestException { InnerException: { } cause, HttpRequestError: not HttpRequestError.ConnectionError } =>
            (ObjectStoreProblem.Unavailable, $"{error.Message} ({cause.Message})"),
        HttpRequestException or IOException or SocketException or TimeoutException => (ObjectStoreProblem.Unavailable, error.Message),
        System.Xml.XmlException or System.Text.Json.JsonException => (ObjectStoreProblem.Unavailable, "the response cannot be parsed"),
        _ => (ObjectStoreProblem.Invalid, error.Message),
    };

    /// <summary>Repeats one step of a large upload. The step gets the number of the attempt.</summary>
    protected Task<T> RetryAsync<T>(Func<int, Task<T>> step, CancellationToken cancellation) =>
        Location.Retries.RunAsync(step, error => Classify(error).Problem == ObjectStoreProblem.Unavailable, cancellation);

    private static async Task<T?> UnlessMissingAsync<T>(Task<T> request) where T : class
    {
        try
        {
            return await request.ConfigureAwait(false);
        }
        catch (ObjectStoreException error) when (error.Problem == ObjectStoreProblem.NotFound)
        {
            return null;
        }
    }

    private Task<T> OnObjectAsync<T>(string operation, string name, Func<Task<T>> action, CancellationToken cancellation)
    {
        if (!Location.AllowsAnyName)
            ObjectName.Check(operation, name);
        return GuardAsync(operation, name, action, cancellation);
    }

    private async Task<T> GuardAsync<T>(string operation, string name, Func<Task<T>> action, CancellationToken cancellation)
    {
        try
        {
            return await action().ConfigureAwait(false);
        }
        catch (Exception error) when (error is not StorageException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw Failure(operation, name, error);
        }
    }

    /// <summary>The cause is not attached, because an SDK's exception may quote a signature.</summary>
    private ObjectStoreException Failure(string operation, string name, Exception error)
    {
        var (problem, reason) = Classify(error);
        var isBucketMissing = problem == ObjectStoreProblem.NotFound && operation is "list" or "put";
        return RetryPolicy.Translated(error, new(isBucketMissing ? ObjectStoreProblem.Invalid : problem, operation, name, reason));
    }

    protected sealed record Body(Stream Content, long Length, string Tag, bool IsPartial, IDisposable Response);
}
