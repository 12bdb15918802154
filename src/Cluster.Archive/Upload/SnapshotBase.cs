using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Upload;

/// <summary>
/// Finds the snapshot whose parts a layered snapshot may list as its own (docs/design/archive.md).
/// Invariant: the base is the newest whole snapshot of its branch, when the upload begins and when it ends. Retention keeps that one, and
/// deletes no part that a kept snapshot lists.
/// </summary>
internal static class SnapshotBase
{
    /// <summary>
    /// Null if the branch has no snapshot whose parts are all there. The result lacks the parts that are damaged or in cold storage.
    /// </summary>
    public static async Task<ArchiveObject?> FindAsync(UploadContext context, int shard, int branch, CancellationToken cancellation)
    {
        var root = context.Root.Path;
        var listed = new Dictionary<string, StoredObject>(StringComparer.Ordinal);
        await foreach (var item in context.Store.ListAsync(root + ArchiveNames.Snapshots(shard), cancellation).ConfigureAwait(false))
            listed[item.Name[root.Length..]] = item;

        // The names sort by the snapshots' last records.
        var reader = new SideReader(context.Store, root, context.Retries);
        var sides = listed.Keys.Where(name => ArchiveNames.KindOf(name) == ArchiveNameKind.Side && !listed[name].IsCold);
        foreach (var name in sides.OrderDescending(StringComparer.Ordinal))
        {
            if (await reader.ReadOneAsync(name, cancellation).ConfigureAwait(false) is { } value && value.Ranges[0].Branch == branch
                && value.Files.All(file => listed.GetValueOrDefault(file.Name)?.Bytes == file.Bytes))
                return value with { Files = [.. value.Files.Where(file => IsReadable(listed[file.Name]))] };
        }

        return null;

        bool IsReadable(StoredObject item) => !item.IsCold && !context.Spoiled.Has(item);
    }

    /// <summary>By their plain hashes. None if they are encoded otherwise, so that no snapshot needs a key that was replaced.</summary>
    public static Dictionary<string, ArchiveFile> PartsOf(ArchiveObject? found, UploadContext context) =>
        found is { IsLayered: true } && found.Encoding == context.Encoding && found.Recipients == context.Fingerprint
            ? found.Files.DistinctBy(static file => file.PlainSha256).ToDictionary(static file => file.PlainSha256!)
            : [];
}
