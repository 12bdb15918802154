namespace Cluster.Archive.Upload;

/// <summary>How far a led shard is complete in the archive, in µs since 1970.</summary>
/// <param name="Stored">By the objects and the lease that are stored.</param>
/// <param name="Proven">After the next renewal of the lease.</param>
internal readonly record struct ArchivedTime(int Shard, Lsn Last, long Stored, long Proven);
