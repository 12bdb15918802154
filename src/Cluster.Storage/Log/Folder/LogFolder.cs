using Cluster.Storage.Log.Folder;

namespace Cluster.Storage.Log;

/// <summary>Recognizes a folder that holds a log.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LogFolder
{
    /// <summary>A log folder has a state file from the moment it exists.</summary>
    public static bool IsOne(string path) => File.Exists(Path.Combine(path, ShardStateFile.FileName));
}
