namespace Cluster.Storage.Log.Recovery;

/// <summary>A sealed, synced segment that recovery is about to read.</summary>
internal readonly record struct SealedSegment(SegmentName Name, SegmentHeader Header, int Number, long FileBytes);

/// <summary>The metadata that scanning a fully committed segment would yield, taken from another source.</summary>
internal sealed record SegmentSummary
{
    public required ulong DigestAfter { get; init; }

    public required Term LastTerm { get; init; }

    /// <summary>Newest timestamp in the segment.</summary>
    public required long LastTimestamp { get; init; }

    /// <summary>Terms that begin in the segment, ascending.</summary>
    public required IReadOnlyList<TermStart> Terms { get; init; }

    /// <summary>A sample of batch starts, ascending.</summary>
    public required IReadOnlyList<BatchPlace> Batches { get; init; }
}

/// <summary>Where a batch begins in its segment, its first LSN and the rolling digest before it.</summary>
internal readonly record struct BatchPlace(Lsn First, long Offset, ulong DigestBefore);
