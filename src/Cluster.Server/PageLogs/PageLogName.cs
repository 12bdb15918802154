using System.Text;
using Cluster.Commands.Protocol;

namespace Cluster.Server.PageLogs;

/// <summary>The name of a SQLite database or a bucket. It is also a folder name and a part of URLs.</summary>
internal static class PageLogName
{
    public const string Rule = "1 to 64 letters, digits, hyphens or underscores";

    public static bool IsValid(string name) =>
        name.Length is > 0 and <= 64 && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    /// <summary>That of the Redis key with that name. Its log is in the shard that has this slot of database 0 at the moment.</summary>
    public static int SlotOf(string name) => HashSlot.Of(Encoding.UTF8.GetBytes(name));
}
