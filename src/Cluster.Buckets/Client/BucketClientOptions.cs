namespace Cluster.Buckets;

/// <summary>How to reach a cluster. A class, because a record would print the password.</summary>
public sealed class BucketClientOptions
{
    /// <summary>Null if <see cref="Password"/> is the default user's, or the cluster's shared secret.</summary>
    public string? User { get; init; }

    public string? Password { get; init; }

    /// <summary>How long after its first failure a request is still repeated.</summary>
    public TimeSpan RetryFor { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a node may be silent before the request goes to the next. Building an index may take 100 times as long.</summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>For a private certificate authority, a client certificate or a proxy. The caller disposes it.</summary>
    public HttpMessageHandler? Handler { get; init; }

    internal TimeProvider Time { get; init; } = TimeProvider.System;
}
