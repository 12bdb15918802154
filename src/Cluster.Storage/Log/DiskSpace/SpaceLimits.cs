namespace Cluster.Storage.Log.DiskSpace;

/// <summary>Free space thresholds, in bytes available to an unprivileged process.</summary>
internal sealed record SpaceLimits
{
    /// <summary>
    /// Client writes are rejected below this. It must cover the accepted but unwritten bytes of all shards (at most
    /// <see cref="ShardLogOptions.UnflushedBytesMax"/> each, usually far less) plus what other processes write in a second.
    /// </summary>
    public long LowBytes { get; init; } = 128L << 20;

    /// <summary>Client writes resume at this level. The gap between the two limits prevents flapping.</summary>
    public long HighBytes { get; init; } = 256L << 20;

    /// <summary>Preallocated space, released in steps when a control record or a vote does not fit on the disk.</summary>
    public long ReserveBytes { get; init; } = 16L << 20;
}
