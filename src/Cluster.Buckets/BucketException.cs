using ClusterConnections;

namespace Cluster.Buckets;

public enum BucketError
{
    /// <summary>A document, query, update or index definition is malformed or exceeds a limit.</summary>
    InvalidInput,

    /// <summary>A unique index already has the key.</summary>
    DuplicateKey,

    /// <summary>The file is open elsewhere, or another transaction did not end in time.</summary>
    Busy,

    /// <summary>The bucket is a replica, or was opened read-only.</summary>
    ReadOnly,

    /// <summary>The file is damaged, is no bucket, or has an unknown version.</summary>
    Corrupt,

    /// <summary>A sync has failed. The bucket takes no writes until it is reopened.</summary>
    Failed,

    /// <summary>A replication batch is damaged or has the wrong signature.</summary>
    InvalidBatch,

    /// <summary>A batch begins after the replica's cursor.</summary>
    ReplicationGap,

    /// <summary>A cursor or batch belongs to another bucket, or to a history that has diverged.</summary>
    OtherGeneration,

    /// <summary>A cursor is ahead of the bucket.</summary>
    InvalidCursor,

    /// <summary>The requested changes are no longer retained, or the cursor is from another history.</summary>
    ChangeGap,

    /// <summary>A write over HTTP matched another number of documents than it expected.</summary>
    UnexpectedCount,

    /// <summary>The cluster could not serve the request in time, or has no room for a write. Nothing was written.</summary>
    Unavailable,

    /// <summary>The write may have been committed, or it was and its result does not load. Read before you write again.</summary>
    UnknownOutcome,

    /// <summary>The cluster has no such bucket or route.</summary>
    NotFound,

    /// <summary>The credentials are wrong, or lack the right.</summary>
    Denied,

    /// <summary>The time in a request's id is outside the span of which the bucket has receipts.</summary>
    StaleRequest,

    /// <summary>A write needs a document as it was read, but it was changed or deleted since. Nothing was written.</summary>
    Conflict,
}

/// <summary>Tells errors with the same <see cref="BucketError"/> apart. Older clients skip it, but would not know a new code.</summary>
internal enum BucketErrorDetail
{
    None,

    /// <summary>With <see cref="BucketError.NotFound"/>: the bucket is missing, not the route or a document.</summary>
    NoBucket,

    /// <summary>With <see cref="BucketError.InvalidInput"/>: this node lacks an operator or argument, which a newer one may have.</summary>
    UnknownName,

    /// <summary>With <see cref="BucketError.Unavailable"/>: the shard has no room for new data, so repeating is of no use.</summary>
    WriteRefused,
}

public sealed class BucketException(BucketError error, string message, Exception? inner = null) : Exception(message, inner)
{
    public BucketError Error { get; } = error;

    /// <summary>With <see cref="BucketError.ReplicationGap"/>: where the replica can continue.</summary>
    public ReplicationCursor? Cursor { get; init; }

    /// <summary>When several documents are inserted: the position of the rejected one, from 0.</summary>
    public int? DocumentIndex { get; init; }

    /// <summary>In a collection: the stored id of the document that does not load, or that a filter or an update cannot handle.</summary>
    public object? DocumentId { get; init; }

    internal BucketErrorDetail Detail { get; init; }

    /// <summary>The message without the place in a transaction.</summary>
    internal string Cause => CommandIndex is null ? Message : FixedWording.CauseInCommand(Message);

    /// <summary>A reply broke off, and its repeat begins with other documents. Only the whole read can be repeated.</summary>
    internal bool IsCutOff { get; init; }

    /// <summary>Another writer has changed what the client read for a write. The client decides that write again.</summary>
    internal bool IsOutdated { get; init; }

    /// <summary>In a transaction of commands: the position of the rejected one, from 0.</summary>
    public int? CommandIndex { get; init; }

    /// <summary>With <see cref="BucketError.StaleRequest"/>: the time for a new id, in Unix milliseconds.</summary>
    internal long? BucketTime { get; init; }

    /// <summary>A write was refused for what it asks, so its receipt keeps that answer.</summary>
    internal bool IsFinal =>
        Error is BucketError.InvalidInput or BucketError.DuplicateKey or BucketError.UnexpectedCount or BucketError.Conflict;

    internal static BucketException Invalid(string message) => new(BucketError.InvalidInput, message);

    /// <param name="what">Follows the word "unknown".</param>
    internal static BucketException Unknown(string what) =>
        new(BucketError.InvalidInput, FixedWording.UnknownName + what) { Detail = BucketErrorDetail.UnknownName };

    internal static BucketException Corrupt(string message) => new(BucketError.Corrupt, message);

    internal static BucketException BadBatch(string reason) => new(BucketError.InvalidBatch, $"the batch was rejected: {reason}");
}
