namespace Cluster.Sqlite.Stores;

/// <summary>Finds the replicas below a folder or a key prefix.</summary>
internal static class ReplicaSearch
{
    /// <summary>Their paths relative to <paramref name="root"/>.</summary>
    public static async Task<List<string>> FindAsync(ReplicaOptions root, CancellationToken cancellation)
    {
        if (root.Bucket is null)
        {
            var files = Directory.Exists(root.Path) ? Directory.EnumerateFiles(root.Path, "*.ltx", SearchOption.AllDirectories) : [];
            return ReplicasOf(files.Select(file => Path.GetRelativePath(root.Path, file)), depth: 3);
        }

        await using var store = (ObjectReplicaStore)ReplicaStore.Open(root);
        var objects = await store.ListObjectsAsync("", cancellation).ConfigureAwait(false);
        return ReplicasOf(objects.Select(item => item.Name), depth: store.Type == "s3" ? 2 : 3);
    }

    /// <summary>A file is at LEVEL/NAME on S3, and at ltx/LEVEL/NAME elsewhere.</summary>
    private static List<string> ReplicasOf(IEnumerable<string> files, int depth) =>
    [
        .. files.Select(file => file.Split('/'))
            .Where(parts => parts.Length > depth && !parts.Contains("..") && LtxFormat.TryParseFileName(parts[^1], out _, out _))
            .Select(parts => string.Join('/', parts[..^depth])).Distinct(),
    ];
}
