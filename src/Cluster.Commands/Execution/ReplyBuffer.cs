namespace Cluster.Commands;

/// <summary>The RESP bytes of a data command's reply. Their size is limited, and their growth counts as work.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ReplyBuffer(Keyspace keys) : ByteBuffer
{
    /// <summary>Holds the largest value, and fits in one message between nodes together with the earlier replies of its batch.</summary>
    public const int BytesMax = 65 << 20;

    public static CommandLimitException TooLarge() =>
        new("ERR the reply is larger than 65 MiB: read the collection in ranges, or with HSCAN, SSCAN or ZSCAN");

    protected override void Growing(long bytes)
    {
        if (bytes > 2L * BytesMax || Length > BytesMax) throw TooLarge();
        keys.Spend(bytes / 64);
        // The reply is copied once more, into its batch.
        keys.Staged.UseMemory(2 * Math.Max(bytes - Capacity, Capacity));
    }
}
