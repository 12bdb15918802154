using System.Collections.ObjectModel;
using Cluster.ObjectStores.Stores;

namespace Cluster.Storage.Archive.Stores;

/// <summary>What a store is opened with: the parts of <c>SCHEME://[ACCOUNT@]BUCKET/PREFIX?PARAMETERS</c>, and the credentials.</summary>
public sealed record StoreLocation
{
    public required string Scheme { get; init; }

    public string? Account { get; init; }

    public required string Bucket { get; init; }

    /// <summary>Without outer slashes. Callers put it in front of every name, so the store must not add it.</summary>
    public string Prefix { get; init; } = "";

    public Uri? Endpoint { get; init; }

    /// <summary>All except <c>endpoint</c>.</summary>
    public IReadOnlyDictionary<string, string> Parameters { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    public string? AccessKey { get; init; }

    public string? SecretKey { get; init; }

    /// <summary>This instance will only be read, and its credentials may allow no more.</summary>
    public bool OnlyReads { get; init; }

    internal RetryPolicy Retries { get; init; } = new();

    /// <summary>Null: the store's own.</summary>
    internal Func<HttpMessageHandler>? Transport { get; init; }

    internal Func<string, string?> Environment { get; init; } = System.Environment.GetEnvironmentVariable;

    /// <inheritdoc cref="S3Options.AllowsAnyName"/>
    internal bool AllowsAnyName { get; init; }

    /// <summary>The settings that only s3:// has.</summary>
    internal S3Options? S3 { get; private init; }

    /// <summary>The URL without parameters and secrets.</summary>
    public override string ToString() => $"{Scheme}://{(Account is null ? "" : Account + "@")}{Bucket}/{Prefix}";

    internal static HttpMessageHandler DefaultTransport() => new HttpClientHandler { AllowAutoRedirect = false, UseCookies = false };

    internal static StoreLocation Of(S3Options s3) => new()
    {
        Scheme = "s3", Bucket = s3.Bucket, Prefix = s3.Prefix, AccessKey = s3.AccessKey, SecretKey = s3.SecretKey, Retries = s3.Retries,
        S3 = s3,
    };

    internal string? Variable(string name) => Environment(name)?.Trim() is { Length: > 0 } value ? value : null;

    internal IObjectStore OpenForReading() => new RetryingObjectStore(StoreSchemes.Create(this with { OnlyReads = true }), Retries);

    internal async Task<IObjectStore> OpenAsync(CancellationToken cancellation) =>
        new RetryingObjectStore(await StoreProbe.PrepareAsync(StoreSchemes.Create(this), cancellation).ConfigureAwait(false), Retries);
}
