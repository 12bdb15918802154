namespace Cluster.Storage.Keys.Merge;

/// <summary>When and how fast a shard's garbage is collected.</summary>
internal sealed record MergeOptions
{
    /// <summary>False: nothing is merged, so nothing is released either.</summary>
    public bool Enabled { get; init; } = true;

    /// <summary>The fraction of dead bytes that triggers a merge, in a data file or in the log below the release floor.</summary>
    public double Ratio { get; init; } = 0.5;

    /// <summary>The log, or the set of data files, is not merged while it is smaller than this.</summary>
    public long MinBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The read rate while garbage is near the ratio. The rate rises with each percentage point above it and is unlimited from about ten
    /// points above, or from halfway to 1 if that is less: a full disk is worse than a slow minute.
    /// </summary>
    public long BytesPerSecond { get; init; } = 32L << 20;

    /// <summary>
    /// The target size of a data file. One merge also reads at most this much log, or a quarter of a smaller log, but always at least one
    /// segment.
    /// </summary>
    public long FileBytes { get; init; } = 256L << 20;

    /// <summary>Returns this instance, or throws an <see cref="ArgumentOutOfRangeException"/> that names the invalid option.</summary>
    public MergeOptions Validated()
    {
        if (!(Ratio is > 0 and < 1))
            throw new ArgumentOutOfRangeException(nameof(Ratio), Ratio, "must be between 0 and 1");
        ArgumentOutOfRangeException.ThrowIfNegative(MinBytes);
        ArgumentOutOfRangeException.ThrowIfLessThan(BytesPerSecond, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(FileBytes, 1);
        // A value's offset in its file is kept in 32 bits.
        ArgumentOutOfRangeException.ThrowIfGreaterThan(FileBytes, 1L << 30);
        return this;
    }
}
