namespace Cluster.Storage;

/// <summary>A state file exists but cannot be read. The caller must stop instead of treating it as empty.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class StateFileException(string path, string reason)
    : StorageException($"{path} is unreadable: {reason}. Restore the file, or move the folder away.")
{
    public string Path { get; } = path;

    public string Reason { get; } = reason;
}
