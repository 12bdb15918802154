using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Verify;
using Cluster.Storage.Log;

namespace Cluster.Storage.Archive.Restore;

/// <summary>The data folder that is made.</summary>
public record RestoredFolderOptions
{
    /// <summary>Missing, empty, or what an interrupted run of the same restore has left.</summary>
    public required string Folder { get; init; }

    public required IRestoredIdentity Identity { get; init; }

    /// <summary>Names of the shards' folders in a data folder.</summary>
    public required Func<int, string> FolderOf { get; init; }

    public required StorageEnvironment Environment { get; init; }
}

/// <summary>From where, to where, and how.</summary>
public sealed record RestoreOptions : RestoredFolderOptions
{
    public required IObjectStore Store { get; init; }

    public required ArchiveRoot Root { get; init; }

    public IReadOnlyList<AgeIdentity> Identities { get; init; } = [];

    public RetryPolicy Retries { get; init; } = new();

    /// <summary>Keys that were alive at the moment that is restored stay, without an expiry. Otherwise those whose time is over by now go as soon as a node starts.</summary>
    public bool KeepExpired { get; init; }

    /// <summary>Everything that is archived may be asked for although the newest records cannot be had any more. Otherwise that is refused.</summary>
    public bool AcceptGap { get; init; }

    /// <summary>The hash slots of so many shards, as this program has them: keys that were archived under another map would not be found. Null: not compared.</summary>
    public Func<int, IReadOnlyList<ArchivedHashSlots>>? HashSlots { get; init; }

    /// <summary>
    /// For a moment that has just passed: the cluster archives it within some ten seconds, and as long as that may be so the restore waits, up to this long. Zero: it is refused.
    /// </summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Called once if it waits, with a sentence for people. Any thread.</summary>
    public Action<string>? Waiting { get; init; }

    public int ShardsAtOnce { get; init; } = Math.Max(2, System.Environment.ProcessorCount);

    /// <summary>Copies of archived files that wait to be used, bytes.</summary>
    public long CopiesBytesMax { get; init; } = 512L << 20;

    /// <summary>Gets the archived bytes that were dealt with and those there are in all. One call at a time, any thread.</summary>
    public Action<long, long>? Progress { get; init; }
}

/// <summary>What was restored.</summary>
/// <param name="Cluster">The new one.</param>
/// <param name="Shards">With the last record of each, and its moment (µs) where it was looked up.</param>
/// <param name="Damage">Objects that were done without.</param>
/// <param name="StoredBytes">Of the archive, used.</param>
public sealed record RestoreReport(RestoredCluster Cluster, IReadOnlyList<RestoredShard> Shards, IReadOnlyList<ArchiveFinding> Damage, long StoredBytes)
{
    /// <summary>What was accepted to be lacking or uncertain.</summary>
    public IReadOnlyList<ArchiveFinding> Lacking { get; init; } = [];
}

public readonly record struct RestoredShard(int Shard, Lsn Last)
{
    /// <summary>The restored moment on the clock that stamped the last record, µs.</summary>
    public long Moment { get; init; }
}
