namespace Cluster.Storage.Errors;

/// <summary>A record is malformed, does not continue the log, or has a kind that this version does not know.</summary>
internal sealed class InvalidRecordException(Lsn lsn, string reason) : StorageException($"record at LSN {lsn} was rejected: {reason}")
{
    public Lsn Lsn { get; } = lsn;

    public string Reason { get; } = reason;
}
