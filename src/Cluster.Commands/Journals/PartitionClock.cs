namespace Cluster.Commands;

/// <summary>The time through which a partition is closed: each later event gets a higher one (C42).</summary>
internal readonly ref struct PartitionClock(Keyspace keys)
{
    private readonly ByteBuffer _value = keys.RentBuffer();

    public long Read(ReadOnlySpan<byte> partition)
    {
        _value.Clear();
        int at = 0;
        return keys.Staged.TryRead(KeyOf(partition), _value) ? Varint.Read(_value.Span, ref at) : 0;
    }

    public void Write(ReadOnlySpan<byte> partition, long time)
    {
        _value.Clear();
        _value.AppendVarint(time);
        keys.Staged.Put(KeyOf(partition), _value.Span);
    }

    private ReadOnlySpan<byte> KeyOf(ReadOnlySpan<byte> partition) => JournalKeys.Of(partition, JournalKeys.Clock, default, keys.Scratch);
}
