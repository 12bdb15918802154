namespace Cluster.Storage.Errors;

/// <summary>Another running process has locked the data folder.</summary>
internal sealed class DataFolderInUseException(string path, int processId)
    : StorageException($"data folder {path} is in use by {(processId > 0 ? $"process {processId}" : "another process")}")
{
    public string Path { get; } = path;

    /// <summary>The process that holds the lock; 0 if unknown.</summary>
    public int ProcessId { get; } = processId;
}
