namespace Cluster.Storage;

/// <summary>The uncommitted record that held a value was truncated while the value was being copied.</summary>
public sealed class ValueGoneException() : StorageException("the record of the value was cut while it was copied");
