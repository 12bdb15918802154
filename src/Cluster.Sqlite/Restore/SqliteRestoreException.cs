using Cluster.Storage;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

public enum SqliteRestoreProblem
{
    /// <summary>The replica is empty.</summary>
    NoBackup,

    /// <summary>The replica cannot give the requested TXID or time.</summary>
    NotAvailable,

    /// <summary>A file is missing from the middle of the history.</summary>
    Gap,

    /// <summary>A file is damaged, or the restored database fails its integrity check.</summary>
    Damaged,

    /// <summary>The output exists and cannot be continued.</summary>
    OutputExists,
}

/// <summary>A restore is not possible. No output has been created.</summary>
public sealed class SqliteRestoreException(SqliteRestoreProblem problem, string message, Exception? inner = null)
    : StorageException(message, inner)
{
    public SqliteRestoreProblem Problem { get; } = problem;

    internal LtxFileInfo? DamagedFile { get; private init; }

    internal static SqliteRestoreException Gap(IReplicaStore store, TxId reached) => new(SqliteRestoreProblem.Gap,
        $"non-contiguous files in {store.Address}: "
        + (reached.IsZero ? "there is no snapshot to start from" : $"TXID {reached.Next} is missing; TXID {reached} can be restored"));

    internal static SqliteRestoreException Damaged(object file, Exception cause) =>
        new(SqliteRestoreProblem.Damaged, $"{file} is damaged: {cause.Message}", cause) { DamagedFile = file as LtxFileInfo };
}
