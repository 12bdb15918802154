using System.Collections.Concurrent;
using Cluster.ObjectStores.Stores;

namespace Cluster.Storage.Archive.Stores;

/// <summary>The stores behind URL schemes, for the archives and SQLite replicas of this process.</summary>
public static class StoreSchemes
{
    /// <summary>An SDK is loaded when its function first runs.</summary>
    private static readonly ConcurrentDictionary<string, Func<StoreLocation, IObjectStore>> Stores = new()
    {
        ["s3"] = static at => S3ObjectStore.OpenForReading(at.S3! with
        {
            AccessKey = at.AccessKey, SecretKey = at.SecretKey, Retries = at.Retries, Transport = at.Transport ?? at.S3.Transport,
        }),
        ["abs"] = static at => new AzureBlobStore(at),
        ["gs"] = static at => new GoogleCloudStore(at),
    };

    /// <summary>
    /// Adds a scheme. Retries, encryption and leases are layered on its stores. <paramref name="open"/> may be called several times for one
    /// location, and should not block. Each store that it returns is disposed after use.
    /// </summary>
    /// <exception cref="ArgumentException">The scheme is taken, or is not a letter followed by letters, digits and plus signs.</exception>
    public static void Register(string scheme, Func<StoreLocation, IObjectStore> open)
    {
        ArgumentNullException.ThrowIfNull(open);
        scheme = scheme.ToLowerInvariant();
        if (StoreUrl.TryParse(scheme + "://")?.Scheme != scheme)
            throw new ArgumentException("a scheme is a letter followed by letters, digits and plus signs", nameof(scheme));
        if (scheme is "file" or "gcs" || !Stores.TryAdd(scheme, open))
            throw new ArgumentException($"{scheme}:// already has a store", nameof(scheme));
    }

    /// <summary>Throws for an unknown scheme. Litestream 0.3 says gcs for gs.</summary>
    internal static string Resolve(string scheme) => scheme switch
    {
        "gcs" => "gs",
        _ when Stores.ContainsKey(scheme) => scheme,
        _ => throw StoreUrl.Invalid($"{scheme}:// is not supported; use a folder, file://, abs://ACCOUNT@CONTAINER/PATH, gs://BUCKET/PATH "
            + $"or s3://BUCKET/PATH?endpoint={(scheme == "http" ? scheme : "https")}://HOST:PORT"),
    };

    internal static IObjectStore Create(StoreLocation location) => Stores[location.Scheme](location);
}
