namespace Cluster.Archive.Verify;

/// <summary>What one <see cref="ArchiveAudit"/> has found in the store. Times are µs since 1970.</summary>
/// <param name="CheckedAt">When it began.</param>
/// <param name="Through">The latest moment to which all shards can be restored; null if there is none.</param>
/// <param name="Problem">Why the latest state cannot be restored, or null.</param>
internal sealed record Restorability(long CheckedAt, long? Through, string? Problem)
{
    /// <summary>How far each shard's newest branch can be restored.</summary>
    public IReadOnlyDictionary<(int Shard, int Branch), Lsn> Ends { get; init; } = new Dictionary<(int, int), Lsn>();

    /// <summary>The shards whose newest snapshot is damaged, or whose latest state needs cold storage. A snapshot mends both.</summary>
    public IReadOnlySet<int> Spoiled { get; init; } = new HashSet<int>();

    /// <summary>When each node last renewed its lease in this store.</summary>
    public IReadOnlyDictionary<Guid, long> Renewals { get; init; } = new Dictionary<Guid, long>();

    /// <summary>When the newest snapshot of any shard was made; 0 if there is none.</summary>
    public long NewestSnapshot { get; init; }

    /// <summary>How many objects of tails are damaged.</summary>
    public int DamagedTails { get; init; }

    /// <inheritdoc cref="Verify.DamagedTails.Superseded"/>
    public IReadOnlyList<string> Superseded { get; init; } = [];

    /// <summary>The stored size of what a restore of each shard's latest state reads.</summary>
    public IReadOnlyDictionary<int, long> LatestBytes { get; init; } = new Dictionary<int, long>();

    /// <summary>The size of all listed objects.</summary>
    public long StoredBytes { get; init; }
}
