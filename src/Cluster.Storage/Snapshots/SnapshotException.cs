namespace Cluster.Storage.Snapshots;

internal enum SnapshotProblem
{
    /// <summary>The data does not match the manifest or a checksum. Discard it and start again.</summary>
    Damaged,

    /// <summary>It belongs to another cluster, shard or recovery generation.</summary>
    Foreign,

    /// <summary>It was made by a newer version of the program.</summary>
    Unsupported,

    /// <summary>It does not go beyond what this replica has committed.</summary>
    NotNewer,

    /// <summary>Not everything has arrived yet.</summary>
    Incomplete,

    /// <summary>It does not fit on the disk. Nothing was written.</summary>
    NoSpace,

    /// <summary>
    /// An earlier installation is unfinished. Open the shard or call <see cref="SnapshotInstall.FinishInterrupted"/> first.
    /// </summary>
    InstallPending,
}

/// <summary>A snapshot cannot be received, verified or installed. The replica that it was to replace is untouched.</summary>
internal sealed class SnapshotException(SnapshotProblem problem, string path, long offset, string reason)
    : StorageException($"snapshot: {path} at offset {offset}: {reason}")
{
    public SnapshotProblem Problem { get; } = problem;

    /// <summary>The affected file or folder.</summary>
    public string Path { get; } = path;

    /// <summary>The byte offset in that file.</summary>
    public long Offset { get; } = offset;

    public string Reason { get; } = reason;
}
