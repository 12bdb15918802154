using Cluster.Archive.Restore;
using Cluster.Platform;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage;
using Cluster.Storage.Snapshots;
using Cluster.Storage.State;

namespace Cluster.Node.Verbs.Offline;

/// <summary>Checks a data folder's state files against each other and against the shard folders. Read-only.</summary>
internal static class StateFilesCheck
{
    /// <summary>Prints one line per file. Returns false if a file is unreadable or refers to something missing.</summary>
    public static bool Write(string dataFolder, TextWriter output)
    {
        var files = CurrentPlatform.Files;
        Guid? cluster = null;
        bool whole = Judge(NodeStateFile.FileName, output, () =>
        {
            if (NodeStateFile.Inspect(files, dataFolder) is not { } node)
            {
                bool needed = Has(BootstrapFile.FileName) || ShardFolders.In(dataFolder).Count > 0;
                return needed ? Missing() : null;
            }

            cluster = node.ClusterId;
            var missing = new List<string>();
            foreach (var entry in node.Shards)
            {
                string folder = Path.Combine(dataFolder, ShardFolders.NameOf(entry.Shard));
                // The folder is briefly absent while a snapshot is installed. A replica that moved to another node leaves an entry with a
                // negative incarnation and no folder.
                if (entry.State is { Incarnation: > 0 } && !Directory.Exists(folder) && !File.Exists(SnapshotFolder.Intent(folder)))
                    missing.Add(ShardFolders.NameOf(entry.Shard));
            }

            string text = $"node {node.NodeId}, cluster {node.ClusterId?.ToString() ?? "none"}, {node.Shards.Count} shards";
            string marked = string.Join(", ", node.Shards.Where(entry => entry.Poisoned).Select(entry => ShardFolders.NameOf(entry.Shard)));
            if (marked.Length > 0) text += $"; a write or sync of {marked} failed: the affected data is rewritten at the next start";
            return missing.Count == 0 ? (text + "; ok", true) : (text + $"; MISSING: {string.Join(", ", missing)}: "
                + "restore the folder, or the replica will wait for a resync from a leader on another node", false);
        });
        whole &= Judge(RestoreMark.FileName, output, () => RestoreMark.Read(files, dataFolder) is { } mark
            ? ($"UNFINISHED: "
                + $"{(mark.Phase == RestorePhase.Following ? "a standby that follows an archive" : $"a restore to {mark.Request}")}; "
                + $"a node cannot start on this folder", false)
            : null);
        whole &= Judge(BootstrapFile.FileName, output, () =>
        {
            if (!Has(BootstrapFile.FileName)) return cluster is null ? null : Missing();
            var state = new BootstrapFile(files, dataFolder).Load();
            if (state.Committed is not { } topology) return ("no topology yet; ok", true);
            var map = topology.Map;
            string text = $"{topology.Lineage}, topology {topology.Epoch}, {topology.Nodes.Length} nodes, {map.Serving.Length} shards";
            if (map.IsMoving) text += $", move {map.Moves} is under way";
            if (state.Refusal(dataFolder, cluster, FeatureRange.OfThisProcess()) is { } refusal)
                text += $"; the node cannot start: {refusal}";
            return cluster is null || cluster == topology.ClusterId
                ? (text + "; ok", true)
                : (text + $"; DAMAGED: {NodeStateFile.FileName} belongs to cluster {cluster}", false);
        });
        return whole;

        bool Has(string name) => files.FileExists(Path.Combine(dataFolder, name));

        // An unfinished restore writes both files last, and has a line of its own.
        (string, bool)? Missing() => Has(RestoreMark.FileName) ? null : ("MISSING: the node cannot use this folder without it", false);
    }

    private static bool Judge(string name, TextWriter output, Func<(string Text, bool Whole)?> read)
    {
        try
        {
            if (read() is not { } found) return true;
            output.WriteLine($"{name}: {found.Text}");
            return found.Whole;
        }
        catch (StorageException e)
        {
            output.WriteLine($"{name}: DAMAGED: {e.Message}");
            return false;
        }
    }
}
