namespace Cluster.Storage.Log.Recovery;

/// <summary>The phases of opening a log, in order.</summary>
internal enum OpeningPhase
{
    /// <summary>Reading the segments or their hints. Can be cancelled, because nothing has changed yet.</summary>
    Reading,

    /// <summary>Making the result durable: truncating a torn tail, copying unsynced records. Short, and cannot be cancelled.</summary>
    Settling,

    Open,
}

/// <summary>The progress of opening a shard, in bytes of its files. A segment restored from its hint counts in full.</summary>
internal readonly record struct OpeningProgress(int Shard, string Folder, OpeningPhase Phase, long BytesDone, long BytesTotal);

/// <summary>Receives progress from the code that reads files during recovery.</summary>
internal interface IOpeningProgress
{
    /// <summary>Adds to the total number of bytes to process.</summary>
    void Expect(long bytes);

    /// <summary>Adds to the bytes processed. Throws <see cref="OperationCanceledException"/> if recovery was cancelled.</summary>
    void Advance(long bytes);
}
