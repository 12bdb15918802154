namespace Cluster.Replication;

/// <summary>
/// A message between two replicas of a shard. It may hold pooled or reference-counted bytes, so it has one owner at a time. The last owner
/// calls <see cref="Release"/>.
/// </summary>
internal interface IShardMessage
{
    void Release()
    {
    }
}

/// <summary>Record bytes on their way to a replica: a slice of the log, a disk read, or part of a received frame.</summary>
internal abstract class RecordBytes
{
    public abstract int Length { get; }

    public abstract void CopyTo(Span<byte> to);

    public virtual void Release()
    {
    }
}

/// <summary>Received record bytes: a range of the frame's own array, kept alive by the garbage collector.</summary>
internal sealed class ReceivedBytes(ReadOnlyMemory<byte> bytes) : RecordBytes
{
    public ReadOnlyMemory<byte> Bytes { get; } = bytes;

    public override int Length => Bytes.Length;

    public override void CopyTo(Span<byte> to) => Bytes.Span.CopyTo(to);
}
