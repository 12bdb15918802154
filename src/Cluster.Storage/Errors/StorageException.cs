using Cluster.Storage.Integrity;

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

    /// <summary>Set if a read has met damage that is listed for repair.</summary>
    internal DamageNotice? Notice { get; set; }
}
