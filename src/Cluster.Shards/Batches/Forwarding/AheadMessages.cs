namespace Cluster.Shards.Batches.Forwarding;

/// <summary>
/// The arguments of a large batch, sent from the client's node to a voter before the batch is submitted. The reply, if any, is
/// <see cref="ArgumentsHeld"/>.
/// </summary>
internal sealed class ArgumentsAhead : IShardMessage
{
    private int _sent;

    public ArgumentsAhead(CommandBatch batch)
    {
        batch.Retain();
        Batch = batch;
        Stamp = batch.Stamp;
    }

    public ArgumentsAhead(SessionStamp stamp, ReadOnlyMemory<byte> bytes)
    {
        Stamp = stamp;
        Bytes = bytes;
    }

    public SessionStamp Stamp { get; }

    /// <summary>Sending side.</summary>
    public CommandBatch? Batch { get; }

    /// <summary>Receiving side.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>Bytes that the link has sent so far, as a sign of progress. Thread-safe.</summary>
    public int Sent => Volatile.Read(ref _sent);

    internal void NoteSent(int bytes) => Volatile.Write(ref _sent, bytes);

    public void Release() => Batch?.Release();
}

/// <summary>The sender has the arguments of that write, in memory and for a while.</summary>
internal sealed class ArgumentsHeld(SessionStamp stamp) : IShardMessage
{
    public SessionStamp Stamp { get; } = stamp;
}

/// <summary>A record whose last bytes the receiver has already, among the arguments of the write that it belongs to.</summary>
internal sealed class RecordByReference(ReadOnlyMemory<byte> head, SessionStamp stamp, int offset, int length) : RecordBytes
{
    /// <summary>The record up to the value.</summary>
    public ReadOnlyMemory<byte> Head { get; } = head;

    public SessionStamp Stamp { get; } = stamp;

    /// <summary>Where the value begins in the arguments.</summary>
    public int Offset { get; } = offset;

    public int ValueLength { get; } = length;

    public override int Length => Head.Length + ValueLength;

    public override void CopyTo(Span<byte> to) => throw new NotSupportedException("only the receiver has the value's bytes");
}
