using Cluster.Storage.State;

namespace Cluster.Storage.Repair;

/// <summary>The result of verifying a shard folder.</summary>
internal sealed record LogVerification
{
    public required string Folder { get; init; }

    public required int Shard { get; init; }

    public required Guid ClusterId { get; init; }

    /// <summary>The segments before the damage, oldest first. All their batches are valid.</summary>
    public required IReadOnlyList<VerifiedSegment> Segments { get; init; }

    /// <summary>First record here; none if there are no records.</summary>
    public Lsn First => Segments is [var oldest, ..] && oldest.Last >= oldest.First ? oldest.First : Lsn.None;

    /// <summary>The last record of the valid prefix.</summary>
    public required Lsn Last { get; init; }

    /// <summary>The highest commit LSN in the valid prefix or the state file.</summary>
    public required Lsn Commit { get; init; }

    /// <summary>The synced LSN from the state file; null if that file is unreadable.</summary>
    public required Lsn? Synced { get; init; }

    /// <summary>Why the manifest is unreadable, or null. A repair cannot restore it.</summary>
    public required string? ManifestDamage { get; init; }

    /// <summary>Why the state file or a truncation intent is unreadable, or null.</summary>
    public required string? StateDamage { get; init; }

    /// <summary>The replica may have lost acknowledged records and does not count until it has a new incarnation.</summary>
    public required bool IsDoubtful { get; init; }

    /// <summary>What is damaged or missing in the shared WAL, if the log depends on it. After a power loss it opens in doubt.</summary>
    public string? SharedWalDamage { get; init; }

    /// <summary>The next open will complete an interrupted truncation.</summary>
    public required bool TruncationUnfinished { get; init; }

    /// <summary>The first damage found, or null. Later records are not verified.</summary>
    public required LogDamage? Damage { get; init; }

    /// <summary>Null if nothing has been merged or the manifest is unreadable.</summary>
    public required ShardManifest? Manifest { get; init; }

    /// <summary>The manifest's data files that were read in full and are valid.</summary>
    public required IReadOnlyList<VerifiedDataFile> DataFiles { get; init; }

    /// <summary>Saved truncated tails and temporary files.</summary>
    public required IReadOnlyList<string> Leftovers { get; init; }

    /// <summary>Whether the shard opens without a repair. Opening truncates a torn tail.</summary>
    public bool Opens => StateDamage is null && ManifestDamage is null && Damage is null or { IsTornTail: true };
}

internal sealed record VerifiedSegment(SegmentName Name, Lsn First, Lsn Last, long Batches, long Bytes);

/// <summary>The first invalid position in a log, and what is known to follow it.</summary>
/// <param name="Path">The damaged file, or the folder if a file is missing.</param>
/// <param name="Offset">The byte offset in that file.</param>
/// <param name="Lsn">The record expected there.</param>
/// <param name="Reason">What is wrong.</param>
/// <param name="Evidence">The evidence that the record was once durable. Null for a torn tail, where nothing durable is missing.</param>
/// <param name="LastKnown">The newest record known to have existed after the damage; below <paramref name="Lsn"/> if there is none.</param>
internal sealed record LogDamage(string Path, long Offset, Lsn Lsn, string Reason, string? Evidence, Lsn LastKnown)
{
    public bool IsTornTail => Evidence is null;
}
