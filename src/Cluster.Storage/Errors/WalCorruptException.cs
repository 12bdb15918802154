namespace Cluster.Storage;

/// <summary>Records that were once durable are corrupt or missing. The shard does not open, and nothing on disk is changed.</summary>
public sealed class WalCorruptException : StorageException
{
    public WalCorruptException(string path, long offset, Lsn lsn, string reason)
        : base(
            $"{path} is damaged at offset {offset}, LSN {lsn}: {reason}. Nothing was changed. To recover a shard, "
            + "restore it from another replica or run `cluster repair`.")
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
