namespace Cluster.Buckets;

/// <param name="Data">The bytes to send. They belong to the caller.</param>
/// <param name="Next">The cursor of a replica that has applied this batch.</param>
public sealed record ReplicationBatch(byte[] Data, int PageCount, ReplicationCursor Next);
