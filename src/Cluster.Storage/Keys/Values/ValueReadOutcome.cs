namespace Cluster.Storage.Keys.Values;

internal enum ValueReadOutcome
{
    /// <summary>The key matches and its value was copied.</summary>
    Copied,

    /// <summary>Not in the log's buffer any more: read it from disk, on a thread that may block.</summary>
    NotInMemory,

    /// <summary>The stored key is a different one with the same hash. The requested key has no value.</summary>
    AnotherKey,

    /// <summary>The value had expired at the given time.</summary>
    Expired,

    /// <summary>The record was truncated or its segment released. Look the key up again.</summary>
    Gone,
}
