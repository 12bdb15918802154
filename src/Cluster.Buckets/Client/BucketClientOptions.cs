using System.Text.Json;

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

    /// <inheritdoc cref="BucketOptions.Json"/>
    public JsonSerializerOptions? Json { get; init; }

    /// <inheritdoc cref="BucketOptions.NativeValues"/>
    public bool NativeValues { get; init; }

    /// <summary>An empty bucket records it with the first write, and then refuses typed calls under another.</summary>
    /// <remarks>For older programs. New ones keep objects in the collections of a <see cref="DocumentStore"/>.</remarks>
    public BucketMapping Mapping { get; init; } = BucketMapping.Version2;

    /// <summary>Typed calls give the results of release 0.3.0 where 0.4.0 has changed them (docs/buckets/older-programs.md).</summary>
    public bool ResultsOf030 { get; init; }

    internal TimeProvider Time { get; init; } = TimeProvider.System;
}
