using Cluster.Actors.Membership;
using Cluster.Storage.Platform;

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
