using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>How far a database is replicated.</summary>
/// <param name="TxId">The newest captured transaction. It is zero until the database exists.</param>
/// <param name="ReplicatedTxId">The newest transaction that is durable in the replica.</param>
/// <param name="LastSyncAt">The replica has every commit from before this time. Null: no sync has succeeded yet.</param>
/// <param name="Error">Why capture, upload or maintenance is failing. Null: all three work.</param>
public sealed record SqliteReplicationStatus(TxId TxId, TxId ReplicatedTxId, DateTimeOffset? LastSyncAt, Exception? Error);
