using System.Globalization;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Verify;

/// <summary>Finds the archives under a prefix. Each cluster and recovery generation has its own folder.</summary>
internal static class ArchiveRoots
{
    private const int ClusterDigits = 32;
    private const int GenerationDigits = 16;

    /// <summary>Returns the archives sorted by cluster and generation. Lists all objects.</summary>
    public static async Task<IReadOnlyList<ArchiveRoot>> FindAsync(
        IObjectStore store, string prefix, CancellationToken cancellation = default)
    {
        var path = prefix.Length == 0 ? "" : prefix.TrimEnd('/') + "/";
        var found = new SortedSet<(Guid Cluster, long Generation)>();
        await foreach (var item in store.ListSharedAsync(path, ArchiveNames.IsOwnFolder, cancellation).ConfigureAwait(false))
        {
            if (TryParse(item.Name.AsSpan(path.Length), out var cluster, out var generation))
                found.Add((cluster, generation));
        }

        return [.. found.Select(item => new ArchiveRoot(prefix, item.Cluster, item.Generation))];
    }

    /// <summary>The other clusters that this one would begin to archive beside. None if it has begun already.</summary>
    /// <param name="own">Null for a cluster that is yet to be founded.</param>
    /// <param name="replaced">Those that the operator has declared gone.</param>
    public static async Task<Guid[]> StrangersAsync(
        IObjectStore store, string prefix, Guid? own, IEnumerable<Guid> replaced, CancellationToken cancellation)
    {
        var roots = await FindAsync(store, prefix, cancellation).ConfigureAwait(false);
        return roots.Any(root => root.Cluster == own) ? [] : [.. roots.Select(static root => root.Cluster).Except(replaced)];
    }

    /// <summary>Selects the given cluster, or the only one; and the given generation, or the newest.</summary>
    /// <exception cref="ObjectStoreException">No archive matches, or the choice is ambiguous.</exception>
    public static ArchiveRoot Choose(IReadOnlyList<ArchiveRoot> roots, string address, Guid? cluster, long? generation)
    {
        var fitting = roots.Where(root =>
            (cluster is null || root.Cluster == cluster) && (generation is null || root.Generation == generation)).ToList();
        if (fitting.Count == 0)
        {
            var there = roots.Count == 0 ? "nothing is archived there" : $"found {string.Join(", ", roots.Select(Name))}";
            throw new ObjectStoreException(
                ObjectStoreProblem.NotFound, "open", address,
                cluster is null && generation is null ? there : $"the requested archive does not exist; {there}");
        }

        return fitting.All(root => root.Cluster == fitting[0].Cluster)
            ? fitting[^1]
            : throw new ObjectStoreException(ObjectStoreProblem.Invalid, "open", address,
                "several clusters are archived there; select one with --cluster: "
                + $"{string.Join(", ", fitting.Select(static root => root.Cluster).Distinct())}");
    }

    private static string Name(ArchiveRoot root) =>
        string.Create(CultureInfo.InvariantCulture, $"cluster {root.Cluster} generation {root.Generation}");

    private static bool TryParse(ReadOnlySpan<char> name, out Guid cluster, out long generation)
    {
        (cluster, generation) = (default, 0);
        const int Length = ClusterDigits + 1 + GenerationDigits + 1;
        return name.Length > Length && name[ClusterDigits] == '/' && name[Length - 1] == '/'
            && Guid.TryParseExact(name[..ClusterDigits], "N", out cluster)
            && long.TryParse(
            name.Slice(ClusterDigits + 1, GenerationDigits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out generation);
    }
}
