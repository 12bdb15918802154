using System.Security.Cryptography;
using Cluster.ObjectStores;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Retention;

/// <summary>A store, and the prefix of the archives in it.</summary>
internal sealed record ArchivePlace(IObjectStore Store, string Prefix);

/// <summary>
/// Copies archives to another store, while nodes write to either (docs/design/archive.md#moving-to-another-store). It keeps no state.
/// It deletes and overwrites nothing, and stores a side object after its content, so each store is a valid archive at any crash.
/// </summary>
/// <param name="clusters">Those whose archives are copied, with all generations.</param>
/// <param name="spool">A folder for the objects that are on their way.</param>
internal sealed class ArchiveCopy(
    ArchivePlace source, ArchivePlace target, IReadOnlyCollection<Guid> clusters, string spool, RetryPolicy retries)
{
    private const int CopiesAtOnce = 4;

    /// <summary>Copies what the target lacks. Returns how many objects of its listing are left.</summary>
    /// <param name="budget">After this time of copying, it begins no further object. Null for no limit.</param>
    public async Task<int> RunAsync(TimeSpan? budget, CancellationToken cancellation)
    {
        var lacking = await LackingAsync(cancellation).ConfigureAwait(false);
        var left = lacking.Count;
        var begun = retries.Time.GetTimestamp();
        var options = new ParallelOptions { MaxDegreeOfParallelism = CopiesAtOnce, CancellationToken = cancellation };
        foreach (var turn in lacking.GroupBy(static item => TurnOf(item.From)).OrderBy(static turn => turn.Key))
        {
            await Parallel.ForEachAsync(turn, options, async (item, token) =>
            {
                if (retries.Time.GetElapsedTime(begun) > budget)
                    return;
                await CopyAsync(item.From, item.To, token).ConfigureAwait(false);
                Interlocked.Decrement(ref left);
            }).ConfigureAwait(false);
        }

        return left;
    }

    /// <summary>One of the clusters to copy that the target has objects of, or null.</summary>
    public async Task<Guid?> FindClusterInBothAsync(CancellationToken cancellation)
    {
        var there = await ArchiveRoots.FindAsync(target.Store, target.Prefix, cancellation).ConfigureAwait(false);
        var roots = await RootsAsync(cancellation).ConfigureAwait(false);
        return roots.FirstOrDefault(root => there.Any(other => other.Cluster == root.Cluster))?.Cluster;
    }

    /// <summary>Names moments that the source can restore and the target cannot. Null if there are none.</summary>
    public async Task<string?> FindLostMomentsAsync(CancellationToken cancellation)
    {
        foreach (var root in await RootsAsync(cancellation).ConfigureAwait(false))
        {
            var had = await RestorePoints.ReadAsync(source.Store, root, retries, cancellation).ConfigureAwait(false);
            var has = await RestorePoints.ReadAsync(target.Store, CopyOf(root), retries, cancellation).ConfigureAwait(false);
            foreach (var window in had.Windows)
            {
                if (!has.Windows.Any(other => other.From <= window.From && other.Through >= window.Through))
                    return $"some from {RestorePlanner.Moment(window.From)} through {RestorePlanner.Moment(window.Through)}";
            }
        }

        return null;
    }

    /// <summary>Retention compares the store's dates of descriptions and snapshots. A lease names records, so it follows them.</summary>
    private static int TurnOf(string name) => ArchiveNames.KindOf(name) switch
    {
        ArchiveNameKind.Info => 0,
        ArchiveNameKind.Data => 1,
        ArchiveNameKind.Side or ArchiveNameKind.Gap => 2,
        _ => 3,
    };

    private ArchiveRoot CopyOf(ArchiveRoot root) => new(target.Prefix, root.Cluster, root.Generation);

    private async Task<IEnumerable<ArchiveRoot>> RootsAsync(CancellationToken cancellation) =>
        (await ArchiveRoots.FindAsync(source.Store, source.Prefix, cancellation).ConfigureAwait(false))
        .Where(root => clusters.Contains(root.Cluster));

    private async Task<List<(string From, string To)>> LackingAsync(CancellationToken cancellation)
    {
        List<(string From, string To)> lacking = [];
        foreach (var root in await RootsAsync(cancellation).ConfigureAwait(false))
        {
            var copy = CopyOf(root);
            var objects = await OldGenerations.ListAsync(source.Store, root, cancellation).ConfigureAwait(false);
            var copied = await OldGenerations.ListAsync(target.Store, copy, cancellation).ConfigureAwait(false);
            var there = copied.Select(static item => item.Name).ToHashSet();
            var pairs = objects.Select(item => (From: item.Name, To: copy.Path + item.Name[root.Path.Length..]));
            lacking.AddRange(pairs.Where(pair => !there.Contains(pair.To)));
        }

        return lacking;
    }

    private async Task CopyAsync(string from, string to, CancellationToken cancellation)
    {
        ArchiveFileModes.CreatePrivateFolder(spool);
        var path = Path.Combine(spool, $"copy-{Guid.NewGuid():N}");
        try
        {
            if (await DownloadAsync(from, path, cancellation).ConfigureAwait(false) is { } content)
                await ArchiveUpload.PutOneAsync(target.Store, "", to, content, retries, cancellation).ConfigureAwait(false);
        }
        catch (ArchiveException) when (ArchiveNames.KindOf(to) is ArchiveNameKind.Lease or ArchiveNameKind.Info)
        {
            // A node has written its own since the listing, which is the newer one.
        }
        finally
        {
            File.Delete(path);
        }
    }

    /// <summary>Null if it was deleted since the listing. An archiver deletes only what other objects have replaced.</summary>
    private async Task<ObjectContent?> DownloadAsync(string name, string path, CancellationToken cancellation)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using var file = ArchiveFileModes.OpenPrivate(path, FileMode.CreateNew);
        try
        {
            var bytes = await ObjectTransfer.CopyAsync(source.Store, name, file, hash, long.MaxValue, retries, cancellation)
                .ConfigureAwait(false);
            return ObjectContent.FromFile(path, bytes, hash.GetHashAndReset());
        }
        catch (ObjectStoreException error) when (error.Problem == ObjectStoreProblem.NotFound)
        {
            return null;
        }
    }
}
