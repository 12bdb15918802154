namespace Cluster.Storage;

/// <summary>A record is malformed, does not continue the log, or has a kind that this version does not know.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InvalidRecordException(Lsn lsn, string reason) : StorageException($"record at LSN {lsn} was rejected: {reason}")
{
    public Lsn Lsn { get; } = lsn;

    public string Reason { get; } = reason;
}
