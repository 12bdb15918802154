using System.Globalization;
using Cluster.Shards.Contracts;

namespace Cluster.Server.Resources;

/// <summary>Names of the shards' folders in a data folder.</summary>
internal static class ShardFolders
{
    private const string Prefix = "shard-";
    private const string Meta = "shard-meta";

    public static string NameOf(int shard) => shard == ShardId.Meta ? Meta : Prefix + shard.ToString("d4", CultureInfo.InvariantCulture);

    /// <summary>The full paths of the shard folders, sorted. Folders that were set aside are excluded.</summary>
    public static IReadOnlyList<string> In(string dataFolder) =>
        [.. Directory.EnumerateDirectories(dataFolder,
            Prefix + "*").Where(static path => TryParse(Path.GetFileName(path), out _)).Order(StringComparer.Ordinal)];

    public static bool AreIn(string folder) => Directory.Exists(folder) && In(folder).Count > 0;

    public static bool IsName(string name) => TryParse(name, out _);

    private static bool TryParse(string name, out int shard)
    {
        shard = ShardId.Meta;
        return name == Meta || (name.StartsWith(Prefix, StringComparison.Ordinal)
            && int.TryParse(name.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out shard)
            && NameOf(shard) == name);
    }
}
