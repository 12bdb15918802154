using System.Globalization;
using Cluster.Platform.Files;
using Cluster.Storage;
using Cluster.Storage.Errors;
using Cluster.Storage.Repair;
using Cluster.Storage.State;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Resources;

/// <summary>
/// The folder with a node's copy of the slot history (docs/formats/slot-manager.md). The other nodes have that history too, and the
/// topology has the limits. So a damaged folder is set aside at the start, and the slot manager fills a new one.
/// One rename takes both of its logs, so a crash leaves the old folder or none.
/// </summary>
internal static class PersistenceFolder
{
    public const string Name = "persistence";

    private static readonly string[] Plugins = ["journal", "snapshot-store"];

    /// <summary>Blocks. The caller holds the data folder's lock.</summary>
    public static void SetAsideIfDamaged(IFileLayer files, string dataFolder, ILogger log)
    {
        string folder = Path.Combine(dataFolder, Name);
        try
        {
            if (Plugins.Select(plugin => DamageIn(files, Path.Combine(folder, plugin))).FirstOrDefault(found => found is not null)
                is not { } damage) return;
            string aside = string.Create(CultureInfo.InvariantCulture, $"{folder}.damaged-{DateTime.UtcNow:yyyyMMdd'T'HHmmss}");
            files.Rename(folder, aside);
            files.SyncFolder(dataFolder);
            log.LogError("the history of replication slots is damaged, and is now in {Folder}: {Cause}. The other nodes refill it. "
                + "Check the disk, and the limits in `cluster slot history`", aside, damage);
        }
        catch (StorageException e)
        {
            // An error of the disk may pass. The slot manager tries again, and has an alarm meanwhile.
            log.LogWarning("{Folder} could not be checked: {Cause}", folder, e.Message);
        }
    }

    private static string? DamageIn(IFileLayer files, string plugin)
    {
        string log = Path.Combine(plugin, "log");
        if (!files.FolderExists(log)) return null;
        try
        {
            NodeStateFile.Inspect(files, plugin);
            var found = LogVerifier.VerifyPluginLog(files, log, progress: null, CancellationToken.None);
            return found.Opens ? null : found.StateDamage ?? found.ManifestDamage ?? $"{found.Damage!.Path}: {found.Damage.Reason}";
        }
        catch (StorageException e) when (e is StateFileException or ShardFolderException or WalCorruptException)
        {
            return e.Message;
        }
    }
}
