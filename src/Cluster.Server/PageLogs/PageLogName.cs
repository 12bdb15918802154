using System.Text;
using Cluster.Actors.Shards;
using Cluster.Node.Resp;

namespace Cluster.Node.PageLogs;

/// <summary>The name of a SQLite database or a bucket. It is also a folder name and a part of URLs.</summary>
internal static class PageLogName
{
    public const string Rule = "1 to 64 letters, digits, hyphens or underscores";

    public static bool IsValid(string name) =>
        name.Length is > 0 and <= 64 && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    /// <summary>The shard of the Redis key with that name.</summary>
    public static int ShardOf(ShardRouter router, string name) =>
        HashSlot.ToShard(HashSlot.Of(Encoding.UTF8.GetBytes(name)), router.Shards);
}
