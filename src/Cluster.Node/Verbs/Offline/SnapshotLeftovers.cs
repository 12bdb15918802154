using Cluster.Commands.SortedSets;
using Cluster.Platform;
using Cluster.Storage.Snapshots;

namespace Cluster.Node.Verbs.Offline;

/// <summary>Reports what snapshots left next to the shard folders: received files, interrupted installs and replaced replicas.</summary>
internal static class SnapshotLeftovers
{
    private const string Evidence = ".evidence-";
    private static readonly string[] Marks = [".incoming", ".install", ".replaced", Evidence];

    /// <summary>Whether the name is a snapshot leftover rather than a shard folder.</summary>
    public static bool IsOne(string name) => ShardOf(name) is not null;

    /// <summary>Prints one line per leftover. Returns false if one prevents a shard from opening.</summary>
    public static bool Write(string dataFolder, TextWriter output)
    {
        bool whole = true;
        var shards = new SortedSet<string>(StringComparer.Ordinal);
        foreach (string path in Directory.EnumerateFileSystemEntries(dataFolder).Order(StringComparer.Ordinal))
        {
            string name = Path.GetFileName(path);
            if (ShardOf(name) is not { } shard) continue;
            shards.Add(shard);
            if (name.Contains(Evidence, StringComparison.Ordinal))
                output.WriteLine($"{name}: a discarded replica; kept until you delete it");
        }

        foreach (string shard in shards)
        {
            foreach (var (name, text, opens) in SnapshotReview.Of(CurrentPlatform.Files, Path.Combine(dataFolder, shard)))
            {
                output.WriteLine($"{name}: {text}");
                whole &= opens;
            }
        }

        return whole;
    }

    private static string? ShardOf(string name)
    {
        foreach (string mark in Marks)
        {
            int at = name.IndexOf(mark, StringComparison.Ordinal);
            if (at > 0 && ShardFolders.IsName(name[..at])) return name[..at];
        }

        return null;
    }
}
