namespace Cluster.Storage.Archive.Stores;

public enum ObjectStoreProblem
{
    /// <summary>A timeout, connection failure or server error. A retry may help.</summary>
    Unavailable,

    NotFound,

    /// <summary>Unknown or wrong credentials, or not allowed to do this.</summary>
    Denied,

    /// <summary>Requests are rejected because the local clock or the server's clock is wrong.</summary>
    Clock,

    /// <summary>The disk, the quota or the bucket is full.</summary>
    Full,

    /// <summary>The data was corrupted in transit, in either direction.</summary>
    Mismatch,

    /// <summary>The store lacks a required guarantee.</summary>
    Unsupported,

    /// <summary>A name, bucket, folder or setting is invalid.</summary>
    Invalid,
}

/// <summary>An object store operation failed. The message names the operation and the object, never a secret.</summary>
public sealed class ObjectStoreException(ObjectStoreProblem problem, string operation, string name, string reason, Exception? inner = null)
    : StorageException($"{operation} {name}: {reason}", inner)
{
    public ObjectStoreProblem Problem { get; } = problem;

    public string Operation { get; } = operation;

    public string Name { get; } = name;

    /// <summary>
    /// Whether a prompt retry may help. A full store, wrong credentials or a wrong clock last longer; the archiver retries those on its own
    /// schedule.
    /// </summary>
    public bool IsTransient => Problem is ObjectStoreProblem.Unavailable or ObjectStoreProblem.Mismatch;

    /// <param name="httpStatus">Zero if no response arrived.</param>
    internal static ObjectStoreProblem ProblemOf(int httpStatus) => httpStatus switch
    {
        401 or 403 => ObjectStoreProblem.Denied,
        404 => ObjectStoreProblem.NotFound,
        501 => ObjectStoreProblem.Unsupported,
        507 => ObjectStoreProblem.Full,
        0 or 408 or 409 or 429 or >= 500 => ObjectStoreProblem.Unavailable,
        _ => ObjectStoreProblem.Invalid,
    };
}
