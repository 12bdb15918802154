using Cluster.Storage;

namespace Cluster.Sqlite.Stores;

/// <summary>The replica already has a different level-0 file with the same TXID.</summary>
internal sealed class ReplicaConflictException(string address, LtxFileInfo file)
    : StorageException($"{address} already has a different {file}; is another process replicating to it?");
