namespace Cluster.Commands.Execution;

/// <summary>The RESP bytes of a data command's reply. Their size is limited, and their growth counts as work.</summary>
internal sealed class ReplyBuffer(Keyspace keys) : ByteBuffer
{
    /// <summary>The limit for a command that writes. It holds the largest value.</summary>
    public const int BytesMax = 65 << 20;

    /// <summary>The limit for any other. It fits in one message between nodes.</summary>
    internal const int ReadBytesMax = 128 << 20;

    public static CommandLimitException TooLarge() => new(
        "ERR the reply is larger than 128 MiB, or than 65 MiB after a write: read the collection in ranges, or with HSCAN, SSCAN or ZSCAN");

    /// <summary>Before the work, for a reply that will have at least that many bytes.</summary>
    internal static void Admit(long bytes)
    {
        if (bytes > ReadBytesMax) throw TooLarge();
    }

    protected override void Growing(long bytes)
    {
        // A writer may ask for somewhat more than it fills.
        Admit(Math.Max(Length, bytes - (1 << 20)));
        keys.Spend(bytes / 64);
        // The reply is copied once more, into its batch.
        keys.Staged.UseMemory(2 * Math.Max(bytes - Capacity, Capacity));
    }
}
