using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>The replica's latest state is not one that the database descends from. Nothing is uploaded until a side is chosen.</summary>
public sealed class ReplicaHistoryException : IOException
{
    internal ReplicaHistoryException(string path, string address, TxId txId, string reason)
        : base($"{path}: nothing is uploaded, because {reason}. The backup {address} ends at TXID {txId}. "
            + "To keep the backup's state, stop the application, move the database away with its -wal and -shm files, and start again. "
            + $"To make this file the latest state, start once with `-supersede {txId}`, or with the option Supersede in .NET. "
            + $"Among several databases, give one such flag for each, as in `-supersede {path}={txId}`") =>
        TxId = txId;

    /// <summary>The replica's latest transaction, for <see cref="SqliteReplicatorOptions.Supersede"/>.</summary>
    public TxId TxId { get; }
}
