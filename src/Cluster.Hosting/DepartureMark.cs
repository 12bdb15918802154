using System.Text;
using Cluster.Platform;
using Cluster.Platform.Files;
using Cluster.Server.Resources;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage.Log.Sharing;
using Cluster.Storage.State;

namespace Cluster.Hosting;

/// <summary>
/// M45: a file in the data folder whose name says how far the node has left, so that any later start is right. It lists the addresses of
/// the other nodes.
/// </summary>
internal sealed class DepartureMark(string folder)
{
    private readonly string _leaving = Path.Combine(folder, "node.leaving"), _left = Path.Combine(folder, "node.left");
    private readonly string _rejoining = Path.Combine(folder, "node.rejoining");

    public bool IsLeaving => File.Exists(_leaving);

    /// <summary>Precedes the drain.</summary>
    public void Begin(IEnumerable<string> others)
    {
        using (var file = CurrentPlatform.Files.Open(_leaving, FileOpening.Replace))
        {
            file.Write(0, Encoding.UTF8.GetBytes(string.Concat(others.Select(address => address + "\n"))));
            file.Sync();
        }

        CurrentPlatform.Files.SyncFolder(folder);
    }

    /// <summary>The cluster has forgotten the node, so it has confirmed that no shard needs this folder.</summary>
    public void Finish() => Rename(_leaving, _left);

    /// <summary>The node serves.</summary>
    public void Clear()
    {
        foreach (string path in ((string[])[_leaving, _rejoining]).Where(File.Exists))
        {
            CurrentPlatform.Files.Delete(path);
            CurrentPlatform.Files.SyncFolder(folder);
        }
    }

    /// <summary>Before a start: removes a node that has left. Returns whom its successor must join, or nothing for another node.</summary>
    public string[] Prepare()
    {
        if (File.Exists(_left))
        {
            using var held = DataFolderLock.Acquire(folder);
            // Another process may have done it before this one got the lock.
            if (File.Exists(_left)) RemoveNode();
        }

        return File.Exists(_rejoining) ? File.ReadAllLines(_rejoining) : [];
    }

    private void RemoveNode()
    {
        foreach (string path in ShardFolders.In(folder).Append(Path.Combine(folder, SharedWal.FolderName)).Where(Directory.Exists))
            Directory.Delete(path, recursive: true);
        File.Delete(Path.Combine(folder, NodeStateFile.FileName));
        File.Delete(Path.Combine(folder, BootstrapFile.FileName));
        File.Delete(Path.Combine(folder, BootstrapDeltas.FileName));
        CurrentPlatform.Files.SyncFolder(folder);
        Rename(_left, _rejoining);
    }

    private void Rename(string from, string to)
    {
        CurrentPlatform.Files.Rename(from, to);
        CurrentPlatform.Files.SyncFolder(folder);
    }
}
