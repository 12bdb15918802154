using Cluster.Shards.Followers;

namespace Cluster.Shards.PageLogs;

/// <summary>Describes immutable bytes that hold the transactions <paramref name="First"/> to <paramref name="Last"/>.</summary>
internal sealed record PageLogEntry(int Level, long First, long Last, long Bytes, DateTimeOffset Time)
{
    /// <summary>The size of every part but the last. Part of the format.</summary>
    public const int PartBytes = 512 << 10;

    internal int Parts => checked((int)((Bytes + PartBytes - 1) / PartBytes));
}
