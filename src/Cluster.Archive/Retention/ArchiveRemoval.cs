using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Retention;

/// <summary>Deletes all generations of one cluster's archive (docs/design/archive.md#removing-a-cluster). It keeps no state.</summary>
internal sealed class ArchiveRemoval(IObjectStore store, string prefix, Guid cluster, TimeProvider time)
{
    /// <summary>A running node renews its lease three times as often.</summary>
    public static readonly TimeSpan Silence = ArchiveLease.Duration;

    /// <summary>A node without a lease only uploads, twice per rpo-target. This is the highest value of that setting.</summary>
    public static readonly TimeSpan SilenceWithoutLeases = TimeSpan.FromHours(1);

    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(3);

    public async Task<List<StoredObject>> ListAsync(CancellationToken cancellation)
    {
        List<StoredObject> objects = [];
        foreach (var root in await RootsAsync(cancellation).ConfigureAwait(false))
            objects.AddRange(await OldGenerations.ListAsync(store, root, cancellation).ConfigureAwait(false));
        return objects;
    }

    /// <summary>Watches for <see cref="Silence"/>, or until an object is added or a lease renewed. It compares no clocks.</summary>
    public async Task<bool> IsWrittenAsync(CancellationToken cancellation)
    {
        var before = await VersionsAsync(cancellation).ConfigureAwait(false);
        var begun = time.GetTimestamp();
        while (true)
        {
            await Task.Delay(LookInterval, time, cancellation).ConfigureAwait(false);
            var isLast = time.GetElapsedTime(begun) >= Silence;
            if (!before.IsSupersetOf(await VersionsAsync(cancellation).ConfigureAwait(false)))
                return true;
            if (isLast)
                return false;
        }
    }

    /// <summary>
    /// Whether the cluster may run although the watch has seen nothing. Only a lease that was written last shows that its nodes have
    /// leases, because a copy may have brought the others from another store.
    /// </summary>
    public async Task<bool> MayBeBetweenUploadsAsync(CancellationToken cancellation)
    {
        var objects = await ListAsync(cancellation).ConfigureAwait(false);
        if (objects.Max(static item => item.Modified) is not { } newest)
            return objects.Count > 0;
        var hasLeases = objects.Exists(item => item.Modified == newest && ArchiveNames.KindOf(item.Name) == ArchiveNameKind.Lease);
        return !hasLeases && time.GetUtcNow() - newest < SilenceWithoutLeases;
    }

    /// <summary>The newest generation goes last, so that no restore takes an older one for the latest state.</summary>
    public async Task DeleteAsync(CancellationToken cancellation)
    {
        foreach (var root in await RootsAsync(cancellation).ConfigureAwait(false))
            await OldGenerations.DeleteAsync(store, root, cancellation).ConfigureAwait(false);
    }

    private async Task<IEnumerable<ArchiveRoot>> RootsAsync(CancellationToken cancellation) =>
        (await ArchiveRoots.FindAsync(store, prefix, cancellation).ConfigureAwait(false)).Where(root => root.Cluster == cluster);

    /// <summary>Only a lease changes under its name, and a listing has no tags.</summary>
    private async Task<HashSet<(string Name, string? Tag)>> VersionsAsync(CancellationToken cancellation)
    {
        HashSet<(string, string?)> versions = [];
        foreach (var item in await ListAsync(cancellation).ConfigureAwait(false))
        {
            var isLease = ArchiveNames.KindOf(item.Name) == ArchiveNameKind.Lease;
            if ((isLease ? await store.FindAsync(item.Name, cancellation).ConfigureAwait(false) : item) is { } found)
                versions.Add((found.Name, found.Tag));
        }

        return versions;
    }
}
