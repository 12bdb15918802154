namespace Cluster.Storage.Log.Writing;

/// <summary>Why an append was rejected. In every case the record is definitely not in the log.</summary>
internal enum AppendRefusal : byte
{
    None,

    /// <summary>Too many records are uncommitted: the replicas are lagging or there is no quorum.</summary>
    PendingFull,

    /// <summary>Too many bytes are waiting for the local disk.</summary>
    LogFull,

    /// <summary>The disk is full. Reads continue, and writes resume once there is space.</summary>
    DiskFull,

    /// <summary>A failed sync or write has poisoned the shard, or it is closed.</summary>
    Failed,

    /// <summary>A key, a value or the whole record exceeds its limit.</summary>
    TooLarge,

    /// <summary>The memory budget has no room for it.</summary>
    NoMemory,
}

/// <summary>The LSN of an appended record, or why there is none.</summary>
internal readonly record struct AppendResult(Lsn Lsn, AppendRefusal Refusal)
{
    public bool Appended => Refusal == AppendRefusal.None;

    public static AppendResult At(Lsn lsn) => new(lsn, AppendRefusal.None);

    public static AppendResult Refused(AppendRefusal refusal) => new(Lsn.None, refusal);
}
