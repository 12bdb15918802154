namespace Cluster.Commands.Dump;

/// <summary>Encoded items, which the format wants after their number.</summary>
internal sealed class CountedBytes : ByteBuffer
{
    public ulong Count { get; set; }

    /// <summary>Counts an item, which the caller then appends.</summary>
    public ByteBuffer Next()
    {
        Count++;
        return this;
    }

    public void MoveTo(ByteBuffer to)
    {
        to.AppendLength(Count);
        to.Append(Span);
        Clear();
        Count = 0;
    }
}
