namespace Cluster.Commands.Execution;

/// <summary>The RESP bytes of a data command's reply. Their size is limited, and their growth counts as work.</summary>
internal sealed class ReplyBuffer(Keyspace keys) : ByteBuffer
{
    /// <summary>The limit for a command that writes. It holds the largest value.</summary>
    public const int BytesMax = 65 << 20;

    /// <summary>The limit for any other. It fits in one message between nodes.</summary>
    internal const int ReadBytesMax = 128 << 20;

    /// <param name="limit">What the reply exceeds.</param>
    public static CommandLimitException TooLarge(string limit) =>
        new($"ERR the reply is larger than {limit}: read the collection in ranges, or with HSCAN, SSCAN or ZSCAN");

    /// <summary>Before the work, for a reply that will have at least that many bytes.</summary>
    internal static void Admit(long bytes)
    {
        if (bytes > ReadBytesMax) throw TooLarge("128 MiB");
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
