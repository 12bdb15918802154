using System.Text;

namespace Cluster.Shards.PageLogs;

internal enum PageLogProblem
{
    /// <summary>The shard cannot serve the request now.</summary>
    Unavailable,

    /// <summary>The entry was trimmed.</summary>
    NotFound,

    /// <summary>Another generation has begun. The change under way may have been committed before that.</summary>
    LeaseLost,

    /// <summary>A stored value is damaged or has an unknown version.</summary>
    Unreadable,

    /// <summary>The shard takes no new data until it has room again. This attempt has had no effect.</summary>
    Refused,
}

internal sealed class PageLogException(PageLogProblem problem, string message) : IOException(message)
{
    public PageLogProblem Problem { get; } = problem;

    /// <summary>The lease was lost or the shard has refused, and the change under way has certainly not been committed.</summary>
    internal bool HadNoEffect { get; init; }

    internal static PageLogException Refused(int shard, ReadOnlySpan<byte> error) =>
        new(PageLogProblem.Refused, $"shard {shard} refuses writes: {Encoding.UTF8.GetString(error)}");

    internal static PageLogException Damaged(int shard) => new(
        PageLogProblem.Unreadable,
        $"a stored page is damaged, and no replica of shard {shard} has it intact; start all nodes, or restore from the archive");
}
