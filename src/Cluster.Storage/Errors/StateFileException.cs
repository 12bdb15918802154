namespace Cluster.Storage.Errors;

/// <summary>A state file exists but cannot be read. The caller must stop instead of treating it as empty.</summary>
internal sealed class StateFileException(string path, string reason)
    : StorageException($"{path} is unreadable: {reason}. Restore the file, or move the folder away.")
{
    public string Path { get; } = path;

    public string Reason { get; } = reason;
}
