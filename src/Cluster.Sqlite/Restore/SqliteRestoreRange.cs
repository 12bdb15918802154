using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>The first and the last state that a replica can restore. A state of Litestream 0.3 has the TXID zero.</summary>
/// <param name="FirstTxId">The earliest state.</param>
/// <param name="FirstTimestamp">When that was replicated. The timestamp of a restore must be later.</param>
/// <param name="LastTxId">The latest state.</param>
/// <param name="LastTimestamp">When that was replicated.</param>
public sealed record SqliteRestoreRange(TxId FirstTxId, DateTimeOffset FirstTimestamp, TxId LastTxId, DateTimeOffset LastTimestamp);
