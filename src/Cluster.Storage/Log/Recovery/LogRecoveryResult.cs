namespace Cluster.Storage.Log.Recovery;

/// <summary>The result of opening a log.</summary>
internal sealed record LogRecoveryResult
{
    /// <summary>The folder was newly created.</summary>
    public required bool Created { get; init; }

    /// <summary>The highest commit LSN that the log itself proves, never above its last record.</summary>
    public required Lsn CommitLsn { get; init; }

    /// <summary>The newest timestamp in the log, 0 if it is empty.</summary>
    public required long LastTimestamp { get; init; }

    /// <summary>
    /// Acknowledged records may be missing: the log was written under a weak fsync mode and the machine has rebooted without a clean
    /// close. Such a replica neither votes nor counts until a configuration record has given it a new incarnation.
    /// </summary>
    public required bool MayHaveLostAcknowledged { get; init; }

    /// <summary>The first LSN lost to a torn tail; None if there was no torn tail.</summary>
    public required Lsn TornFrom { get; init; }
}
