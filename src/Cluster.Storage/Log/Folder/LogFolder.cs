namespace Cluster.Storage.Log.Folder;

/// <summary>Recognizes a folder that holds a log.</summary>
internal static class LogFolder
{
    /// <summary>A log folder has a state file from the moment it exists.</summary>
    public static bool IsOne(string path) => File.Exists(Path.Combine(path, ShardStateFile.FileName));
}
