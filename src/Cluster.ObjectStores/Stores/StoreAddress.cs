namespace Cluster.Storage.Archive.Stores;

/// <summary>
/// An archive location: a folder (<c>/backup</c>, <c>file:///backup</c>) or <c>s3://BUCKET/PREFIX</c>, optionally with
/// <c>?endpoint=URL&amp;region=NAME&amp;path-style=off</c>. Addresses are printed, so they contain no credentials. Those come from the
/// standard AWS credential chain (environment, profile, instance).
/// </summary>
public sealed record StoreAddress
{
    private StoreAddress(string text) => Text = text;

    /// <summary>The original text.</summary>
    public string Text { get; }

    /// <summary>Full path; null for a bucket.</summary>
    public string? Folder { get; private init; }

    /// <summary>Null for a folder.</summary>
    public S3Options? Bucket { get; private init; }

    /// <summary>The prefix of all object names; empty for a folder.</summary>
    public string Prefix { get; private init; } = "";

    /// <exception cref="ObjectStoreException">The address is invalid. The message gives the expected form.</exception>
    public static StoreAddress Parse(string text)
    {
        if (text.Length == 0)
            throw Invalid(text, "expected a folder or s3://BUCKET/PREFIX");
        var scheme = text.IndexOf("://", StringComparison.Ordinal);
        if (scheme < 0)
            return new StoreAddress(text) { Folder = Path.GetFullPath(text) };
        if (!Uri.TryCreate(text, UriKind.Absolute, out var uri))
            throw Invalid(text, "not a valid address");
        return uri.Scheme switch
        {
            "file" => new StoreAddress(text) { Folder = Path.GetFullPath(uri.LocalPath) },
            "s3" => ParseBucket(text, uri),
            _ => throw Invalid(text,
                $"expected a folder, file:// or s3://, not {uri.Scheme}://; "
                + $"for an S3-compatible server use s3://BUCKET/PREFIX?endpoint={uri.Scheme}://HOST:PORT"),
        };
    }

    /// <summary>Opens the store for writing and probes a server's <see cref="IObjectStore.Protections"/>.</summary>
    public async Task<IObjectStore> OpenAsync(RetryPolicy retries, CancellationToken cancellation = default) => new RetryingObjectStore(
        Bucket is null
            ? FolderObjectStore.Open(Folder!)
            : await S3ObjectStore.OpenAsync(Bucket with { Retries = retries }, cancellation).ConfigureAwait(false),
        retries);

    /// <summary>Opens the store without writing to it, so read-only credentials or a read-only mount are enough.</summary>
    public IObjectStore OpenForReading(RetryPolicy retries) => new RetryingObjectStore(
        Bucket is null ? FolderObjectStore.OpenForReading(Folder!) : S3ObjectStore.OpenForReading(Bucket with { Retries = retries }),
        retries);

    private static StoreAddress ParseBucket(string text, Uri uri)
    {
        if (uri.Host.Length == 0 || uri.UserInfo.Length > 0)
            throw Invalid(
                uri.UserInfo.Length > 0 ? $"s3://…@{uri.Host}" : text,
                "expected s3://BUCKET/PREFIX; credentials come from the environment or a profile, never from the address");
        var prefix = Uri.UnescapeDataString(uri.AbsolutePath).Trim('/');
        var host = uri.Host.EndsWith(".localhost", StringComparison.Ordinal) ? uri.Authority : uri.Host;
        var bucket = S3Url.Parse(host, uri.Query.TrimStart('?')).ToOptions() with { Prefix = prefix };
        return new StoreAddress(text) { Bucket = bucket, Prefix = prefix };
    }

    private static ObjectStoreException Invalid(string text, string reason) => new(ObjectStoreProblem.Invalid, "open", text, reason);
}
