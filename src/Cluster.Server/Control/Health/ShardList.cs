using Cluster.Shards.Contracts;

namespace Cluster.Server.Control.Health;

/// <summary>One short line for all shards that share a problem; null without shards.</summary>
internal static class ShardList
{
    private const int NamedMax = 8;

    public static string? Before(string problem, IEnumerable<int> shards) => Of([.. shards]) is { } list ? $"{list}: {problem}" : null;

    public static string? After(string problem, IEnumerable<int> shards) => Of([.. shards]) is { } list ? $"{problem} ({list})" : null;

    private static string? Of(int[] shards) => shards is [] ? null
        : $"{(shards.Length == 1 ? "shard" : "shards")} {string.Join(", ", shards.Take(NamedMax).Select(ShardId.TextOf))}"
            + (shards.Length > NamedMax ? $" and {shards.Length - NamedMax} more" : "");
}
