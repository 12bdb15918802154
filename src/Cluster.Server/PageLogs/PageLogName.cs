using System.Text;
using Cluster.Commands.Protocol;
using ClusterConnections;

namespace Cluster.Server.PageLogs;

/// <summary>The name of a SQLite database or a bucket. It is also a folder name and a part of URLs.</summary>
internal static class PageLogName
{
    public const string Rule = StoreName.Rule;

    public static bool IsValid(string name) => StoreName.IsValid(name);

    /// <summary>That of the Redis key with that name. Its log is in the shard that has this slot of database 0 at the moment.</summary>
    public static int SlotOf(string name) => HashSlot.Of(Encoding.UTF8.GetBytes(name));
}
