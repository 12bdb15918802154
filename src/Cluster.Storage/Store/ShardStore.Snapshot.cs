using Cluster.Storage.Log;
using Cluster.Storage.Snapshots;

namespace Cluster.Storage;

/// <summary>Snapshots (S8): <c>docs/design/storage.md#snapshots</c>.</summary>
public sealed partial class ShardStore
{
    /// <summary>
    /// Begins a snapshot of the records that are committed and durable here. Its files and the log after it are pinned from now on.
    /// Appends, commits, truncations, releases and merges continue. Complete the result on a worker, or dispose it. Owner only; no disk
    /// access; linear in the number of files.
    /// </summary>
    public SnapshotStart BeginSnapshot(SnapshotOptions? options = null)
    {
        Invariant.Check(!_truncating, "no snapshot begins during a truncation");
        return new SnapshotStart(_options.Log, Log, _state, options ?? new SnapshotOptions());
    }

    /// <summary>Deletes the data that a snapshot replaced, now that this store has opened. After a failure the next open retries.</summary>
    private static void DeleteReplaced(ShardLogOptions options)
    {
        try
        {
            SnapshotInstall.DeleteReplaced(options.Environment, options.Folder);
        }
        catch (StorageFailedException)
        {
            // The leftover only wastes space, which the space guard monitors. The shard can still serve.
        }
    }
}
