using Cluster.Platform.Files;
using Cluster.Storage.State;

namespace Cluster.Shards.Replica.Opening;

/// <summary>
/// An operator's consent that a shard continues from its newest log if no intact majority is left (docs/formats/state-files.md). It holds
/// for one run of the node, until the replica knows a leader. So it cannot cover a later loss.
/// </summary>
internal static class AcceptedLoss
{
    private const string FileName = "accepted.state";
    private const ulong Magic = 0x314C4154_53554C43; // "CLUSTAL1"
    private const ushort Version = 1;

    /// <summary>Durable when it returns.</summary>
    public static void Write(IFileLayer files, string folder) => StateFile.Write(files, Path.Combine(folder, FileName), Magic, Version, []);

    /// <summary>Durably removes the consent from the folder. Returns false if there is none.</summary>
    internal static bool Take(IFileLayer files, string folder)
    {
        string path = Path.Combine(folder, FileName);
        if (StateFile.Read(files, path, Magic, Version, out _) is null) return false;
        files.Delete(path);
        files.SyncFolder(folder);
        return true;
    }
}
