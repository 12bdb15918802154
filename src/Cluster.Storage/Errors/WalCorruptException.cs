namespace Cluster.Storage.Errors;

/// <summary>Records that were once durable are corrupt or missing. Nothing on disk is changed.</summary>
internal sealed class WalCorruptException : StorageException
{
    public WalCorruptException(string path, long offset, Lsn lsn, string reason)
        : base(
            $"{path} is damaged at offset {offset}, LSN {lsn}: {reason}. Nothing was changed. In a cluster, a running node mends "
            + "a shard from its other replicas, and `cluster repair` is the last resort.")
    {
        Path = path;
        Offset = offset;
        Lsn = lsn;
        Reason = reason;
    }

    public string Path { get; }

    public long Offset { get; }

    public Lsn Lsn { get; }

    public string Reason { get; }
}
