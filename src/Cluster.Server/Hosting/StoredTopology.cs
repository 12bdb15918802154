using Cluster.Platform;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Bootstrap;

namespace Cluster.Server.Hosting;

/// <summary>The topology in a data folder. It can be read without the folder's lock, because the file is replaced atomically.</summary>
internal static class StoredTopology
{
    /// <summary>Null unless the node is in a cluster.</summary>
    /// <exception cref="Storage.StorageException">The file is damaged.</exception>
    public static TopologyContent? In(string dataFolder) =>
        File.Exists(Path.Combine(dataFolder, BootstrapFile.FileName))
            ? new BootstrapFile(CurrentPlatform.Files, dataFolder).Load().Committed
            : null;
}
