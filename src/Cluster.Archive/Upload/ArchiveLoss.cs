namespace Cluster.Archive.Upload;

/// <summary>Archived records that have disappeared, because objects were deleted or the store lost them.</summary>
/// <param name="Shard">-1 is the meta shard.</param>
/// <param name="First">The first missing record.</param>
/// <param name="Last">The last record known to have been archived.</param>
/// <param name="IsRepaired">
/// The log still has the records, so they are uploaded again. Otherwise a snapshot starts a new chain and the gap is recorded.
/// </param>
internal sealed record ArchiveLoss(int Shard, Lsn First, Lsn Last, bool IsRepaired)
{
    /// <summary>It is the shard that has lost records, some or all up to <see cref="Last"/>. The archive keeps them.</summary>
    public bool IsAbandoned { get; init; }
}
