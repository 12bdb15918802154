using System.CommandLine;
using Cluster.Archive.Retention;
using Cluster.Archive.Verify;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Node.Verbs.Archive;

/// <summary>`archive remove --from URL --cluster ID`: deletes the archive of a cluster that no longer writes there.</summary>
internal static class ArchiveRemoveVerb
{
    private static readonly RetryPolicy Retries = new();

    public static Command Create()
    {
        var from = new Option<string>("--from") { Description = "A folder, or the URL of a store.", HelpName = "URL", Required = true };
        var cluster = new ClusterIdOption
        {
            Description = "The cluster's id, as `cluster archive list` shows it.",
            Required = true,
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Shows and watches the objects, and deletes nothing." };
        var command = new Command("remove", "Deletes all objects of one cluster from a store, for good. It first watches them for 30 s, "
            + "and refuses if that cluster still writes there. Repeat it if it is interrupted.") { from, cluster, dryRun };
        command.SetAction((parsed, cancellation) => RunAsync(
            StoreAddress.Parse(parsed.GetValue(from)!), parsed.GetValue(cluster)!.Value, parsed.GetValue(dryRun),
            parsed.InvocationConfiguration.Output, cancellation));
        return command;
    }

    private static async Task<int> RunAsync(
        StoreAddress address, Guid cluster, bool isDryRun, TextWriter output, CancellationToken cancellation)
    {
        if (address.Doubt is { } doubt) throw new NodeRefusedException($"--from {doubt}");
        var reading = address.OpenForReading(Retries);
        await using var closing = reading.ConfigureAwait(false);
        var watch = new ArchiveRemoval(reading, address.Prefix, cluster, Retries.Time);
        var objects = await watch.ListAsync(cancellation).ConfigureAwait(false);
        if (objects is [])
        {
            var roots = await ArchiveRoots.FindAsync(reading, address.Prefix, cancellation).ConfigureAwait(false);
            string others = string.Join(", ", roots.Select(root => root.Cluster).Distinct().Where(other => other != cluster));
            string finding = $"{address.Text} has no object of cluster {cluster}";
            if (others.Length > 0) throw new NodeRefusedException($"nothing was deleted, because {finding}, only of {others}");
            output.WriteLine(finding);
            return ExitCode.Ok;
        }

        string amount = $"{objects.Count} objects of cluster {cluster}, {objects.Sum(item => item.Bytes) >> 20} MiB";
        output.WriteLine($"found {amount}; the last was written at {objects.Max(item => item.Modified)?.UtcDateTime:u}");
        output.WriteLine($"watching for {ArchiveRemoval.Silence.TotalSeconds} s whether it still writes. Until then, Ctrl+C keeps all");
        if (await watch.IsWrittenAsync(cancellation).ConfigureAwait(false))
            throw new NodeRefusedException($"nothing was deleted, because cluster {cluster} still writes to {address.Text}");
        if (await watch.MayBeBetweenUploadsAsync(cancellation).ConfigureAwait(false))
            throw new NodeRefusedException($"nothing was deleted, because cluster {cluster} may still run: its last object is no lease, "
                + "and a cluster without leases can be silent for long. Repeat this command an hour after that object was written");
        if (!isDryRun) await DeleteAsync(address, cluster, cancellation).ConfigureAwait(false);
        output.WriteLine($"{(isDryRun ? "would delete" : "deleted")} {amount}");
        return ExitCode.Ok;
    }

    private static async Task DeleteAsync(StoreAddress address, Guid cluster, CancellationToken cancellation)
    {
        var store = await address.OpenAsync(Retries, cancellation).ConfigureAwait(false);
        await using var closing = store.ConfigureAwait(false);
        if (store.Protections.DeniesDeletes) throw new NodeRefusedException("nothing was deleted, because the store denies you deletes");
        var removal = new ArchiveRemoval(store, address.Prefix, cluster, Retries.Time);
        await removal.DeleteAsync(cancellation).ConfigureAwait(false);
        if (await removal.ListAsync(cancellation).ConfigureAwait(false) is [var left, ..])
            throw new ObjectStoreException(ObjectStoreProblem.Invalid, "delete", left.Name, "it is there after the deletion, so the "
                + "cluster may have started again. If it is to go on, run `cluster archive snapshot` there. Otherwise repeat this command");
        if (address.Folder is { } folder) DeleteEmpty(Path.Combine(folder, $"{cluster:N}"));
    }

    /// <summary>Foreign files stay, with their folders.</summary>
    private static void DeleteEmpty(string folder) => FolderObjectStore.Guard("delete", folder, () =>
    {
        var within = Directory.GetDirectories(folder, "*", SearchOption.AllDirectories).OrderByDescending(path => path.Length);
        foreach (string path in within.Append(folder))
            if (Directory.GetFileSystemEntries(path) is []) Directory.Delete(path);
        return 0;
    });
}
