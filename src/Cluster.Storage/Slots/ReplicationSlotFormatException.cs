namespace Cluster.Storage.Slots;

/// <summary>Slot data is corrupt or has an unknown version. Never treated as an empty table, which would release retained log.</summary>
internal sealed class ReplicationSlotFormatException(string message) : StorageException(message);
