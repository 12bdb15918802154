namespace Cluster.Sqlite.Compaction;

/// <summary>A store that reads several small files in one round trip.</summary>
internal interface IOpensTogether
{
    /// <summary>Like <see cref="IReplicaStore.OpenAsync"/>, for a caller that opens each of these files once, in turn.</summary>
    Func<LtxFileInfo, Task<Stream>> OpenerOf(IReadOnlyList<LtxFileInfo> files, CancellationToken cancellation);
}
