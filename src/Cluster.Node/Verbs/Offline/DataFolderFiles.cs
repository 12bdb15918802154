using Cluster.Archive.Restore;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Shards.Reads;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage.Log.Folder;
using Cluster.Storage.State;

namespace Cluster.Node.Verbs.Offline;

/// <summary>Finds the contents of a data folder: shard folders and the logs of persistence plugins.</summary>
internal static class DataFolderFiles
{
    /// <summary>A plugin's folder is one or two levels down, and its log one more.</summary>
    private const int DepthMax = 3;

    /// <summary>No state file and no log: a wrong path, or a mount point without its disk.</summary>
    public static bool HoldsNoData(string dataFolder)
    {
        try
        {
            return !Directory.EnumerateFiles(dataFolder)
                    .Any(static path => Path.GetFileName(path) is NodeStateFile.FileName or BootstrapFile.FileName or RestoreMark.FileName)
                && ShardFolders.In(dataFolder).Count == 0
                && OtherLogs(dataFolder).Count == 0;
        }
        catch (UnauthorizedAccessException e)
        {
            throw new NodeRefusedException($"--data: {e.Message} Run the command as the user that runs the node");
        }
    }

    /// <summary>The log folders that do not belong to shards, sorted by name. Repair backups and unfinished folders are excluded.</summary>
    public static IReadOnlyList<string> OtherLogs(string dataFolder)
    {
        var found = new List<string>();
        Search(dataFolder, new HashSet<string>(ShardFolders.In(dataFolder), StringComparer.Ordinal), 1, found);
        found.Sort(StringComparer.Ordinal);
        return found;
    }

    private static void Search(string folder, HashSet<string> shards, int depth, List<string> found)
    {
        foreach (string path in Directory.EnumerateDirectories(folder))
        {
            string name = Path.GetFileName(path);
            if (shards.Contains(path) || name.EndsWith(".new", StringComparison.Ordinal)
                || name.Contains(".damaged-", StringComparison.Ordinal) || SnapshotLeftovers.IsOne(name)
                || name is TestRestore.FolderName or OwnArchive.FolderName or ShardCopy.FolderName)
                continue;
            // It belongs to the file system, and only root may read it.
            if (name == "lost+found") continue;
            if (LogFolder.IsOne(path)) found.Add(path);
            else if (depth < DepthMax) Search(path, shards, depth + 1, found);
        }
    }
}
