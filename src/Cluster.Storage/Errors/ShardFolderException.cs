namespace Cluster.Storage.Errors;

internal enum ShardFolderProblem
{
    /// <summary>The folder does not exist and creating it was not allowed.</summary>
    Missing,

    /// <summary>The folder exists but has no state file.</summary>
    HalfCreated,

    /// <summary>It belongs to another cluster or shard.</summary>
    Foreign,
}

/// <summary>A folder cannot be opened as this shard. Nothing was changed in it.</summary>
internal sealed class ShardFolderException(ShardFolderProblem problem, string path, string message) : StorageException(message)
{
    public ShardFolderProblem Problem { get; } = problem;

    public string Path { get; } = path;
}
