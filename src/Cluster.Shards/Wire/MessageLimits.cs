namespace Cluster.Shards.Wire;

/// <summary>The sizes of one message between nodes. A shard keeps its replies within them, and a link enforces them.</summary>
internal static class MessageLimits
{
    /// <summary>Messages up to this size are not split. A pull response (1 MiB of records plus fields) fits.</summary>
    public const int WholeBytesMax = 1100 * 1024;

    /// <summary>The largest item: a forwarded value of 64 MiB, or a record of 128 MiB, with its fields.</summary>
    public const int BytesMax = 130 << 20;
}
