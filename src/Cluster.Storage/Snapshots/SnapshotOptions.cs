namespace Cluster.Storage.Snapshots;

/// <summary>The sender's options for a snapshot.</summary>
internal sealed record SnapshotOptions
{
    /// <summary>Raised by an operator's unsafe recovery; 0 where there was none.</summary>
    public long RecoveryGeneration { get; init; }

    /// <summary>
    /// The log bytes that may be retained for the new replica, which continues from the end of the snapshot. Beyond this the log is
    /// released and the replica needs another snapshot. Should exceed the write rate times the transfer time.
    /// </summary>
    public long PinBytesMax { get; init; } = 8L << 30;

    /// <summary>See <see cref="SnapshotManifest.Sections"/>; ids ascend.</summary>
    public IReadOnlyList<SnapshotSection> Sections { get; init; } = [];
}
