using Cluster.Platform;

namespace Cluster.ObjectStores.Stores;

/// <summary>
/// An archive location: a folder (<c>/backup</c>, <c>file:///backup</c>), <c>s3://BUCKET/PREFIX</c>, <c>abs://ACCOUNT@CONTAINER/PREFIX</c>,
/// <c>gs://BUCKET/PREFIX</c> or a URL of another of the <see cref="StoreSchemes"/>. Addresses are printed, so they contain no credentials.
/// </summary>
internal sealed record StoreAddress
{
    private StoreAddress(string text) => Text = text;

    /// <summary>The original text. Only s3:// keeps its parameters, because those of other schemes may be secret.</summary>
    public string Text { get; }

    /// <summary>Full path; null for a bucket.</summary>
    public string? Folder { get; private init; }

    /// <summary>Null unless the scheme is s3.</summary>
    public S3Options? Bucket => Location?.S3;

    /// <summary>The prefix of all object names; empty for a folder.</summary>
    public string Prefix => Location?.Prefix ?? "";

    /// <summary>Null for a folder.</summary>
    internal StoreLocation? Location { get; private init; }

    /// <exception cref="ObjectStoreException">The address is invalid. The message gives the expected form.</exception>
    public static StoreAddress Parse(string text)
    {
        if (text.Length == 0)
            throw Invalid(text, "expected a folder, s3://, abs:// or gs://");
        StoreUrl.RejectConnectionString(text);
        if (!text.Contains("://", StringComparison.Ordinal))
            return new StoreAddress(text) { Folder = Path.GetFullPath(text) };
        var url = StoreUrl.TryParse(text) ?? throw StoreUrl.Invalid("not a valid address");
        if (url.Scheme is not ("file" or "s3"))
            return new StoreAddress(text.Split('?')[0]) { Location = url.ToLocation() };
        if (url.Scheme == "s3" && S3Url.IsArn(url.Host))
            return InBucket(text, url.Host, url.Path, url.Query);

        // A # is part of the name, as in "C# projects". On Linux, existing archives are in the folder that ends before it.
        var escaped = url.Scheme == "file" && !CurrentPlatform.HasLinuxForm ? text.Replace("#", "%23", StringComparison.Ordinal) : text;
        if (!Uri.TryCreate(escaped, UriKind.Absolute, out var uri))
            throw StoreUrl.Invalid("not a valid address");
        return url.Scheme == "s3" ? ParseBucket(text, uri) : new StoreAddress(text) { Folder = Path.GetFullPath(uri.LocalPath) };
    }

    /// <summary>Why it may not mean what its author meant, or null.</summary>
    public string? Doubt =>
        CurrentPlatform.HasLinuxForm && Text.StartsWith("file://", StringComparison.OrdinalIgnoreCase) && Text.Contains('#')
        ? $"ends at its #, so the folder is {Folder}. If the # belongs to the name, write %23 or give a plain path"
        : null;

    /// <summary>Opens the store for writing and probes a server's <see cref="IObjectStore.Protections"/>.</summary>
    public async Task<IObjectStore> OpenAsync(RetryPolicy retries, CancellationToken cancellation = default) => Location is null
        ? new RetryingObjectStore(FolderObjectStore.Open(Folder!), retries)
        : await (Location with { Retries = retries }).OpenAsync(cancellation).ConfigureAwait(false);

    /// <summary>The same, with credentials that may change while the store is open.</summary>
    internal async Task<IObjectStore> OpenAsync(
        Func<StoreKeys> keys, Func<HttpMessageHandler> transport, RetryPolicy retries, CancellationToken cancellation)
    {
        if (Location is null) return await OpenAsync(retries, cancellation).ConfigureAwait(false);
        return new RetryingObjectStore(await RekeyingStore.OpenAsync(keys, ProbeAsync, cancellation).ConfigureAwait(false), retries);

        Task<IObjectStore> ProbeAsync(StoreKeys current, CancellationToken token)
        {
            var location = With(current.AccessKey, current.SecretKey, transport).Location! with { Retries = retries };
            return StoreProbe.PrepareAsync(StoreSchemes.Create(location), token);
        }
    }

    /// <summary>Opens the store without writing to it, so read-only credentials or a read-only mount are enough.</summary>
    public IObjectStore OpenForReading(RetryPolicy retries) => Location is null
        ? new RetryingObjectStore(FolderObjectStore.OpenForReading(Folder!), retries)
        : (Location with { Retries = retries }).OpenForReading();

    internal StoreAddress With(string? accessKey, string? secretKey, Func<HttpMessageHandler>? transport = null) => Location is null
        ? this
        : this with { Location = Location with { AccessKey = accessKey, SecretKey = secretKey, Transport = transport } };

    private static StoreAddress ParseBucket(string text, Uri uri)
    {
        if (uri.Host.Length == 0 || uri.UserInfo.Length > 0)
            throw Invalid(
                uri.UserInfo.Length > 0 ? $"s3://…@{uri.Host}" : text,
                "expected s3://BUCKET/PREFIX; credentials come from the environment or a profile, never from the address");
        var host = uri.Host.EndsWith(".localhost", StringComparison.Ordinal) ? uri.Authority : uri.Host;
        return InBucket(text, host, Uri.UnescapeDataString(uri.AbsolutePath), uri.Query.TrimStart('?'));
    }

    private static StoreAddress InBucket(string text, string host, string path, string query) =>
        new(text) { Location = StoreLocation.Of(S3Url.Parse(host, query).ToOptions() with { Prefix = path.Trim('/') }) };

    private static ObjectStoreException Invalid(string text, string reason) => new(ObjectStoreProblem.Invalid, "open", text, reason);
}
