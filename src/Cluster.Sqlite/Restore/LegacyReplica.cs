using System.Text.RegularExpressions;

namespace Cluster.Sqlite.Restore;

/// <summary>A snapshot or WAL segment of Litestream 0.3. <see cref="Index"/> numbers the WAL files of a generation.</summary>
internal sealed record LegacyFile(string Name, string Generation, long Index, long? WalOffset, long Bytes, DateTimeOffset CreatedAt)
{
    public bool IsSnapshot => WalOffset is null;

    public override string ToString() => Name;
}

/// <summary>Finds the files of a restore in a replica of Litestream 0.3. Their modification times are their only timestamps.</summary>
internal static partial class LegacyReplica
{
    public static async Task<List<LegacyFile>> ListAsync(IReplicaStore store, CancellationToken cancellation)
    {
        var files = new List<LegacyFile>();
        if (store is not ObjectReplicaStore objects)
            return files;
        foreach (var item in await objects.ListObjectsAsync("generations/", cancellation).ConfigureAwait(false))
        {
            if (NamePattern().Match(item.Name) is not { Success: true, Groups: var parts })
                continue;
            var index = Convert.ToInt64(parts["index"].Value, 16);
            long? offset = parts["offset"].Success ? Convert.ToInt64(parts["offset"].Value, 16) : null;
            files.Add(new LegacyFile(item.Name, parts["generation"].Value, index, offset, item.Bytes, item.Modified ?? default));
        }

        return [.. files.OrderBy(file => (file.Index, file.WalOffset))];
    }

    /// <summary>The last snapshot up to that time, followed by its WAL segments. Empty if there is no such snapshot.</summary>
    public static List<LegacyFile> Choose(List<LegacyFile> files, DateTimeOffset? time)
    {
        var limit = time ?? DateTimeOffset.MaxValue;
        if (files.Where(file => file.IsSnapshot && file.CreatedAt <= limit).MaxBy(file => (file.CreatedAt, file.Index)) is not { } snapshot)
            return [];
        var segments = files.FindAll(file => !file.IsSnapshot && file.Generation == snapshot.Generation && file.Index >= snapshot.Index);
        return [snapshot, .. segments.Take(segments.FindLastIndex(file => file.CreatedAt <= limit) + 1)];
    }

    public static void CheckIndexes(List<LegacyFile> chosen)
    {
        var expected = chosen[0].Index;
        foreach (var index in chosen.Skip(1).Select(file => file.Index).Distinct())
        {
            if (index != expected)
                throw new SqliteRestoreException(SqliteRestoreProblem.Gap, $"missing WAL index {expected:x8} after {chosen[0]}");
            expected++;
        }
    }

    [GeneratedRegex(@"^generations/(?<generation>[0-9a-f]{16})/"
        + @"(snapshots/(?<index>[0-9a-f]{8})\.snapshot|wal/(?<index>[0-9a-f]{8})_(?<offset>[0-9a-f]{8,16})\.wal)\.lz4$")]
    private static partial Regex NamePattern();
}
