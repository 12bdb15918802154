namespace Cluster.Storage.Errors;

/// <summary>The uncommitted record that held a value was truncated while the value was being copied.</summary>
internal sealed class ValueGoneException() : StorageException("the value's uncommitted record was truncated during the read");
