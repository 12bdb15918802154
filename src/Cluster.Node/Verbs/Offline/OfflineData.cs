using System.CommandLine;
using System.Globalization;
using Cluster.Platform;
using Cluster.Shards.Contracts;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage;
using Cluster.Storage.Errors;
using Cluster.Storage.State;

namespace Cluster.Node.Verbs.Offline;

/// <summary>Options and locking for verbs that work on a stopped node's data folder.</summary>
internal static class OfflineData
{
    public static Option<string> Folder() => new("--data")
    {
        Description = "Data folder of a stopped node.",
        HelpName = "DIR",
        Required = true,
    };

    public static Option<string?> Shard() => new("--shard") { Description = "One shard: its number, or meta.", HelpName = "N" };

    /// <summary>
    /// Runs the action under the data folder's lock. A storage exception becomes one line and exit code 1. Ctrl+C cancels. A read-only
    /// action needs no lock on a read-only folder.
    /// </summary>
    public static int Run(
        string dataFolder, bool onlyLooks, TextWriter errors, CancellationToken cancellation, Func<CancellationToken, int> action)
    {
        if (!Directory.Exists(dataFolder)) throw new NodeRefusedException($"--data: {dataFolder} is not a folder");
        if (DataFolderFiles.HoldsNoData(dataFolder))
            throw new NodeRefusedException($"--data: {dataFolder} contains no node data: check the path, and that its disk is mounted");
        using var signals = new StopSignals(cancellation);
        try
        {
            using var held = Hold(dataFolder, onlyLooks);
            return action(signals.Token);
        }
        catch (OperationCanceledException) when (signals.Token.IsCancellationRequested)
        {
            errors.WriteLine("cluster: interrupted; nothing was changed");
            return ExitCode.Interrupted;
        }
        catch (DataFolderInUseException)
        {
            throw;
        }
        catch (StorageException e)
        {
            errors.WriteLine($"cluster: {e.Message.ReplaceLineEndings(" ")}");
            return ExitCode.Failed;
        }
    }

    /// <summary>Locks a folder. Returns null for a read-only caller if the lock file is missing or not writable.</summary>
    public static DataFolderLock? Hold(string folder, bool onlyLooks)
    {
        if (onlyLooks && !File.Exists(Path.Combine(folder, DataFolderLock.LockFileName))) return null;
        try
        {
            return DataFolderLock.Acquire(folder);
        }
        catch (StorageFailedException e) when (onlyLooks && e.Failure == StorageFailure.NotWritable)
        {
            return null;
        }
    }

    /// <summary>Whether the saved topology has other nodes, which may hold the folder's shards too.</summary>
    public static bool HasPeers(string dataFolder)
    {
        var files = CurrentPlatform.Files;
        return new BootstrapFile(files, dataFolder).Load().Committed is { } topology
            ? topology.Nodes.Length > 1
            : NodeStateFile.Inspect(files, dataFolder)?.ClusterId is not null;
    }

    public static int NumberOf(string shard) =>
        shard == "meta" ? ShardId.Meta
        : int.TryParse(shard, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number
        : throw new NodeRefusedException($"--shard: expected a number or meta, got '{shard}'");

    /// <summary>The folder of the given shard, or all shard folders if none is given.</summary>
    public static IReadOnlyList<string> Select(string dataFolder, string? shard)
    {
        if (shard is null) return ShardFolders.In(dataFolder);
        string folder = Path.Combine(dataFolder, ShardFolders.NameOf(NumberOf(shard)));
        return Directory.Exists(folder) ? [folder] : throw new NodeRefusedException($"--shard: {folder} is not a folder");
    }
}
