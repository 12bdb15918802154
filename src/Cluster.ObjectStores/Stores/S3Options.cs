namespace Cluster.ObjectStores.Stores;

/// <summary>Connection options for Amazon S3 or a compatible server.</summary>
internal sealed record S3Options
{
    /// <summary>A name, or the ARN of an access point.</summary>
    public required string Bucket { get; init; }

    /// <summary>If null, Amazon's endpoint for the region.</summary>
    public Uri? Endpoint { get; init; }

    /// <summary>If null, the region from the environment or profile, or else us-east-1.</summary>
    public string? Region { get; init; }

    /// <summary>Reads the environment variables that determine the region.</summary>
    internal Func<string, string?> Environment { get; init; } = System.Environment.GetEnvironmentVariable;

    /// <summary>If null, the standard AWS credential chain is used (environment, profile, instance).</summary>
    public string? AccessKey { get; init; }

    public string? SecretKey { get; init; }

    /// <summary>Puts the bucket in the path instead of the host name, as servers other than Amazon's expect.</summary>
    public bool PathStyle { get; init; } = true;

    /// <summary>Creates the HTTP handler. A host can supply its own to tune connections.</summary>
    public Func<HttpMessageHandler> Transport { get; init; } = StoreLocation.DefaultTransport;

    /// <summary>Larger objects use a multipart upload, so that a broken connection costs only one part.</summary>
    public long PartBytes { get; init; } = 16 << 20;

    /// <summary>Null: the bucket's default.</summary>
    internal string? StorageClass { get; init; }

    /// <summary>The archive's name prefix, under which the probe object is written.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>Lifts the rules of <see cref="ObjectName"/>, for keys that are made from the names of users' files.</summary>
    internal bool AllowsAnyName { get; init; }

    /// <summary>Applies to parts and throttled requests. <see cref="RetryingObjectStore"/> retries the others.</summary>
    public RetryPolicy Retries { get; init; } = new();
}
