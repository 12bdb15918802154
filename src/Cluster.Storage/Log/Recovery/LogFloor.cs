namespace Cluster.Storage.Log.Recovery;

/// <summary>
/// Describes a log prefix, up to <see cref="Through"/>, that the caller has loaded from elsewhere. Its records are not replayed, and
/// segments entirely within it may be missing.
/// </summary>
internal sealed record LogFloor
{
    public required Lsn Through { get; init; }

    /// <summary>
    /// Everything up to here was committed and synced once; not below <see cref="Through"/>. A log that ends earlier is corrupt.
    /// </summary>
    public required Lsn Synced { get; init; }

    /// <summary>Rolling digest after <see cref="Through"/>.</summary>
    public required ulong Digest { get; init; }

    /// <summary>The term of the record at <see cref="Through"/>.</summary>
    public required Term LastTerm { get; init; }

    /// <summary>Newest timestamp up to <see cref="Through"/>.</summary>
    public required long LastTimestamp { get; init; }

    /// <summary>The timeline up to <see cref="Through"/>. The log takes ownership of it.</summary>
    public required TermTable Terms { get; init; }
}
