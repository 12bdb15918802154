using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Log;
using Cluster.Storage.Store;

namespace Cluster.Archive.Restore;

/// <summary>The destination of a restore.</summary>
internal record RestoredFolderOptions
{
    /// <summary>Missing, empty, or what an interrupted run of the same restore has left.</summary>
    public required string Folder { get; init; }

    public required IRestoredIdentity Identity { get; init; }

    /// <summary>Names of the shards' folders in a data folder.</summary>
    public required Func<int, string> FolderOf { get; init; }

    public required StorageEnvironment Environment { get; init; }

    /// <summary>
    /// For <see cref="RestoreOptions.KeepExpired"/>: removes the expiry times within values, whose format the archive does not know.
    /// It gets a store, the restored cluster time, and a way to commit a record.
    /// </summary>
    public Action<ShardStore, long, Action<ReadOnlySpan<byte>, ReadOnlySpan<KeyOperation>>>? PersistFields { get; init; }
}

internal sealed record RestoreOptions : RestoredFolderOptions
{
    public required IObjectStore Store { get; init; }

    public required ArchiveRoot Root { get; init; }

    public IReadOnlyList<AgeIdentity> Identities { get; init; } = [];

    public RetryPolicy Retries { get; init; } = new();

    /// <summary>
    /// Removes the expiry from keys that were live at the restore time. Otherwise keys that have expired since are deleted as soon as a
    /// node starts.
    /// </summary>
    public bool KeepExpired { get; init; }

    /// <summary>Allows a restore of the latest state although the newest archived records are lost.</summary>
    public bool AcceptGap { get; init; }

    /// <summary>
    /// This program's hash slot map for a shard count. Keys archived under another map would not be found. Null skips the check.
    /// </summary>
    public Func<int, IReadOnlyList<ArchivedHashSlots>>? HashSlots { get; init; }

    /// <summary>
    /// How long to wait for a very recent target time, which a running cluster archives within twenty seconds. Zero rejects it
    /// immediately.
    /// </summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Called once with a message if the restore waits. Any thread.</summary>
    public Action<string>? Waiting { get; init; }

    public int ShardsAtOnce { get; init; } = Math.Max(2, System.Environment.ProcessorCount);

    /// <summary>If set, the data shards get only the keys and system keys that it accepts (<see cref="KeySieve"/>). Any thread.</summary>
    internal Func<ReadOnlySpan<byte>, bool>? OnlyKeys { get; init; }

    /// <summary>The size limit of the download cache.</summary>
    public long CopiesBytesMax { get; init; } = 512L << 20;

    /// <summary>Receives the archived bytes processed and the total. One call at a time, on any thread.</summary>
    public Action<long, long>? Progress { get; init; }
}

/// <summary>What was restored.</summary>
/// <param name="Cluster">The new cluster.</param>
/// <param name="Shards">Each shard's last record and, if it was looked up, its time in µs.</param>
/// <param name="Damage">Damaged objects that were bypassed.</param>
/// <param name="StoredBytes">The stored size of the objects used.</param>
internal sealed record RestoreReport(
    RestoredCluster Cluster, IReadOnlyList<RestoredShard> Shards, IReadOnlyList<ArchiveFinding> Damage, long StoredBytes)
{
    /// <summary>The accepted losses and uncertainties.</summary>
    public IReadOnlyList<ArchiveFinding> Lacking { get; init; } = [];
}

internal readonly record struct RestoredShard(int Shard, Lsn Last)
{
    /// <summary>The restored moment on the clock that stamped the last record, µs.</summary>
    public long Moment { get; init; }
}
