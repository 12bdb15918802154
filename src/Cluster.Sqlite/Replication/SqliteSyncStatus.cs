using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>How a replica compares with what has been captured.</summary>
/// <param name="TxId">The newest captured transaction.</param>
/// <param name="ReplicaTxId">The newest transaction that the store lists.</param>
/// <param name="IsInSync">The replica ends with this replicator's upload of <paramref name="TxId"/>. Later commits may exist.</param>
public sealed record SqliteSyncStatus(TxId TxId, TxId ReplicaTxId, bool IsInSync);
