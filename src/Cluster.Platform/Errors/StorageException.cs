namespace Cluster.Storage;

/// <summary>The base of all expected storage errors. The message names the file and what to do.</summary>
public abstract class StorageException : Exception
{
    protected StorageException(string message)
        : base(message)
    {
    }

    protected StorageException(string message, Exception? inner)
        : base(message, inner)
    {
    }

    /// <summary>What the layer that has thrown it tells its callers besides the message.</summary>
    internal object? Detail { get; set; }
}
