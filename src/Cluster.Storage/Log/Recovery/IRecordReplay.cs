namespace Cluster.Storage.Log.Recovery;

/// <summary>Receives every valid record when a log opens, in LSN order, on the opening thread.</summary>
internal interface IRecordReplay
{
    /// <summary>
    /// Loads the prefix of the log that is available from other files. Called once, after the folder's identity is checked and before any
    /// record is read. Returns null if the whole log must be replayed.
    /// </summary>
    /// <param name="progress">Receives the number of bytes to read and the progress.</param>
    LogFloor? Begin(IOpeningProgress progress) => null;

    void OnRecord(in RecordView record, RecordLocation location);

    /// <summary>
    /// The upcoming records up to this LSN are already committed. <see cref="OnCommitKnown"/> follows each of their batches.
    /// </summary>
    void OnCommitPromised(Lsn commit)
    {
    }

    /// <summary>
    /// The records up to this LSN have been replayed and are committed. Called periodically, so that a long log need not be held as
    /// pending. <see cref="LogRecoveryResult.CommitLsn"/> has the final value.
    /// </summary>
    void OnCommitKnown(Lsn commit)
    {
    }

    /// <summary>
    /// Called before a sealed segment is read. A non-null result means that the whole segment is committed and has been restored from
    /// another source. Recovery then neither reads nor replays it.
    /// </summary>
    SegmentSummary? TryRestore(in SealedSegment segment) => null;
}
