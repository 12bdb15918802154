namespace Cluster.Storage.Errors;

/// <summary>The requested records are no longer in the log. The reader needs a snapshot.</summary>
internal sealed class LogReleasedException(Lsn wanted, Lsn oldest)
    : StorageException($"record at LSN {wanted} is no longer in the log, which starts at {oldest}: read a snapshot first")
{
    public Lsn Wanted { get; } = wanted;

    public Lsn Oldest { get; } = oldest;
}
