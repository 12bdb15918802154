using Cluster.Storage.Errors;
using Cluster.Storage.Snapshots;

namespace Cluster.Shards.Replica.Opening;

/// <summary>Why a replica is closed and reopened while its node runs, and what happens to its folder in between.</summary>
/// <remarks>
/// Invariants:
/// O1 Between closing and opening, no host is attached and no save, truncation or transfer is in progress.
/// O2 A replica that discards its data durably saves its incarnation k as -k first. It never counts as k again (R9).
/// O3 Term and vote are stored outside the folder and are kept.
/// A crash before a rename leaves the old folder. A crash after it leaves the new folder or none.
/// </remarks>
internal abstract record Reopening
{
    /// <summary>Blocks. Called while the store is closed.</summary>
    public virtual void Prepare(LocalShard shard)
    {
    }

    /// <summary>After a disk failure. The log is read again, and data that may be only in the page cache is rewritten (S2).</summary>
    public sealed record AsItIs : Reopening;

    /// <summary>
    /// The replica opens, but fails at this damage before a repair can end. So its opening fails too, as at a read error: the folder is
    /// repaired while it is closed, or else resynced, and opened again if the file turns out to be intact.
    /// </summary>
    public sealed record Examine(string Path, Exception Cause) : Reopening
    {
        public override void Prepare(LocalShard shard) => throw new StorageFailedException(StorageFailure.Io, "read", Path, inner: Cause);
    }

    public static Reopening After(Exception failure) => failure switch
    {
        WalCorruptException damage => new Examine(damage.Path, damage),
        StorageFailedException { Failure: StorageFailure.Io, Operation: "read" } read => new Examine(read.Path, read),
        { InnerException: { } cause } => After(cause),
        _ => new AsItIs(),
    };

    /// <summary>Damage that has prevented the opening was repaired.</summary>
    public sealed record Mended : Reopening;

    /// <summary>A verified snapshot replaces the folder. If that fails, the old replica is reopened and asks again.</summary>
    public sealed record Install(SnapshotManifest Manifest, SnapshotReceiveOptions Options, IShardLogger Logger) : Reopening
    {
        public override void Prepare(LocalShard shard)
        {
            try
            {
                SnapshotInstall.RunVerified(Options, Manifest, OldReplica.Replace);
                shard.NoteInstalled();
            }
            catch (StorageException e)
            {
                Logger.Error(e, "the snapshot that ends with LSN {Lsn} was not installed", Manifest.Last.Value);
            }
        }
    }

    /// <summary>
    /// The data is lost or damaged. The remains are set aside for inspection, and the replica comes back empty.
    /// It counts in no quorum until the leader gives it a new incarnation.
    /// </summary>
    public sealed record GiveUp(IShardLogger Logger) : Reopening
    {
        public override void Prepare(LocalShard shard)
        {
            if (SnapshotInstall.SetAside(shard.Options.Environment, shard.Options.Folder) is { } aside)
                Logger.Warning("its old folder is kept as {Folder}; delete it when you no longer need it", aside);
        }
    }

    /// <summary>A committed configuration removed this replica. A crash after the rename leaves a folder that is never opened.</summary>
    public sealed record Vacate(IShardLogger Logger) : Reopening
    {
        public override void Prepare(LocalShard shard)
        {
            try
            {
                SnapshotInstall.Delete(shard.Options.Environment, shard.Options.Folder);
                shard.Options.SharedWal?.Release(shard.Shard);
            }
            catch (StorageFailedException e)
            {
                Logger.Error(e, "its data could not be deleted; delete {Folder} and its copies with a suffix", shard.Options.Folder);
            }
        }
    }
}
