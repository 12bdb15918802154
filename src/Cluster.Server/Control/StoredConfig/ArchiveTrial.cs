using Cluster.Archive.Upload;
using Cluster.ObjectStores.Stores;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Storage;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>A new archive must work on every node, be the same store for all, and have no other cluster's objects.</summary>
/// <param name="cluster">Returns the cluster's id.</param>
internal sealed class ArchiveTrial(NodeSettings settings, Func<Guid?> cluster) : ISettingTrial
{
    public bool Concerns(string key) => key == Protection.ArchiveKey;

    public async Task<string?> RefusalAsync(SettingChange change, CancellationToken cancellation)
    {
        if (settings.ArchiveOf(change.Next) is not { } archive) return null;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(SettingTrials.Limit);
        try
        {
            var trial = await archive.TryAsync(limit.Token).ConfigureAwait(false);
            change.Held.Add(trial);
            if (change.IsAskedNode) return await BeginAsync(trial, archive, change, cancellation).ConfigureAwait(false);
            return await trial.HasMarkAsync(change.Id, limit.Token).ConfigureAwait(false)
                ? null
                : $"{archive.Address.Text} is not the store that the asked node has there. Mount the same folder on all nodes";
        }
        catch (StorageException e)
        {
            return $"it cannot archive to {archive.Address.Text}: {e.Message}";
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return $"it cannot archive to {archive.Address.Text}: no answer within {SettingTrials.Limit.TotalSeconds} s";
        }
    }

    /// <summary>Null unless it is a relative folder. The node that is asked would resolve that, and not the operator's shell.</summary>
    public static string? WhyAmbiguous(StoreAddress address) =>
        address.Text.Contains("://", StringComparison.Ordinal) || Path.IsPathFullyQualified(address.Text)
            ? null
            : $"{address.Text} is a relative folder, and each node has its own working folder. Give the full path at which all reach it";

    /// <summary>Null unless the cluster would begin to archive beside another. A long listing may exceed the limit of a trial.</summary>
    public static async Task<string?> WhyNotBesideAsync(
        IObjectStore store, ArchiveTarget archive, Guid? own, CancellationToken cancellation) =>
        await archive.StrangersInAsync(store, own, cancellation).ConfigureAwait(false) is [var first, ..] others
            ? $"{archive.Address.Text} has the archive of cluster {first}. Give this one another URL. If that one is gone for good, "
                + $"run `cluster config set archive.replaces {ShellWord.Of(archive.Replacing(others))}` and repeat this command, and "
                + "retention will delete its archive in time"
            : null;

    private async Task<string?> BeginAsync(StoreTrial trial, ArchiveTarget archive, SettingChange change, CancellationToken cancellation)
    {
        if (await WhyNotBesideAsync(trial.Store, archive, cluster(), cancellation).ConfigureAwait(false) is { } cause) return cause;
        await trial.LeaveMarkAsync(change.Id, cancellation).ConfigureAwait(false);
        return null;
    }
}
