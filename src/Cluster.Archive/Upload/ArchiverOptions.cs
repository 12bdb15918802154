using Cluster.Archive.Retention;
using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Upload;

/// <summary>The options of a node's archiver. The intervals belong to the caller that schedules its rounds.</summary>
internal sealed record ArchiverOptions
{
    /// <summary>Opens the store, which retries transient errors itself. Called until it succeeds.</summary>
    public required Func<CancellationToken, Task<IObjectStore>> Open { get; init; }

    public required ArchiveRoot Root { get; init; }

    public required Guid Node { get; init; }

    /// <summary>Random per start of the process.</summary>
    public required Guid Process { get; init; }

    /// <summary>Holds content that awaits upload. Emptied at startup.</summary>
    public required string SpoolFolder { get; init; }

    /// <summary>The cluster description to archive, or null. Its sequence number and time are ignored.</summary>
    public ArchiveInfo? Info { get; init; }

    /// <summary>If null, only superseded tails are ever deleted.</summary>
    public RetentionPolicy? Retention { get; init; }

    public bool Compress { get; init; } = true;

    /// <summary>A snapshot shares its unchanged parts with the one before.</summary>
    internal bool LayersSnapshots { get; init; }

    /// <summary>A tail of at most this size lies within its side object.</summary>
    internal int InlineBytesMax { get; init; } = InlineContent.BytesMax;

    /// <summary>If not empty, all content is encrypted to these recipients.</summary>
    public IReadOnlyList<AgeRecipient> Recipients { get; init; } = [];

    /// <summary>Lets repairs read an encrypted archive.</summary>
    internal IReadOnlyList<AgeIdentity> Identities { get; init; } = [];

    public RetryPolicy Retries { get; init; } = new() { Attempts = 2 };

    public int SegmentsPerRound { get; init; } = 16;
}
