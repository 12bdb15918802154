namespace Cluster.Storage.Snapshots;

/// <summary>The result of receiving a chunk.</summary>
internal enum SnapshotAcceptance
{
    /// <summary>The chunk was stored, and more are expected.</summary>
    Taken,

    /// <summary>This was the last chunk. The snapshot is complete and durable.</summary>
    Complete,

    /// <summary>The chunk had already been received. Nothing changed.</summary>
    Duplicate,

    /// <summary>Earlier bytes are missing. Request <see cref="SnapshotReceiver.Position"/>. Nothing changed.</summary>
    Gap,

    /// <summary>The chunk is from the middle of another snapshot. Request that snapshot from its start. Nothing changed.</summary>
    Other,

    /// <summary>The chunk is corrupt or outside this snapshot's files, so its link is suspect. Nothing changed.</summary>
    Damaged,
}
