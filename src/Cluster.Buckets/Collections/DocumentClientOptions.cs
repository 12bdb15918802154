namespace Cluster.Buckets;

/// <summary>How a <see cref="DocumentStore"/> reaches a cluster. A class, because a record would print the password.</summary>
public sealed class DocumentClientOptions
{
    private static readonly BucketClientOptions Defaults = new();

    /// <inheritdoc cref="BucketClientOptions.User"/>
    public string? User { get; init; }

    public string? Password { get; init; }

    /// <inheritdoc cref="BucketClientOptions.RetryFor"/>
    public TimeSpan RetryFor { get; init; } = Defaults.RetryFor;

    /// <inheritdoc cref="BucketClientOptions.AttemptTimeout"/>
    public TimeSpan AttemptTimeout { get; init; } = Defaults.AttemptTimeout;

    /// <inheritdoc cref="BucketClientOptions.Handler"/>
    public HttpMessageHandler? Handler { get; init; }

    /// <summary>Gets the former and the present node.</summary>
    internal Action<Uri, Uri>? Moved { get; init; }

    internal BucketClientOptions ToBucketOptions() =>
        new() { User = User, Password = Password, RetryFor = RetryFor, AttemptTimeout = AttemptTimeout, Handler = Handler };
}
