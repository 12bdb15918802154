namespace Cluster.Commands.Journals;

/// <summary>Keys of one kind that hold a number: a partition's time (C42), or the end of an id's unfinished deletion (C85).</summary>
internal readonly ref struct StoredNumber(Keyspace keys, byte kind)
{
    private readonly ByteBuffer _value = keys.RentBuffer();

    public long Read(scoped ReadOnlySpan<byte> partition, scoped ReadOnlySpan<byte> name = default)
    {
        _value.Clear();
        int at = 0;
        return keys.Staged.TryRead(JournalKeys.Of(partition, kind, name, keys.Scratch), _value) ? Varint.Read(_value.Span, ref at) : 0;
    }

    /// <summary>
    /// C42: a partition's time outlives a drop, so later events pass every offset that it has given out. A byte after the number says that
    /// nothing else is left, until the next write.
    /// </summary>
    public void LeaveAfterDrop(scoped ReadOnlySpan<byte> partition)
    {
        Read(partition);
        _value.Append(PartitionState.Dropping);
        keys.Staged.Put(JournalKeys.Of(partition, kind, default, keys.Scratch), _value.Span);
    }

    public bool IsLeftByDrop(scoped ReadOnlySpan<byte> partition)
    {
        if (Read(partition) == 0) return false;
        int at = 0;
        Varint.Read(_value.Span, ref at);
        return at < _value.Length;
    }

    /// <summary>0 deletes the key.</summary>
    public void Write(scoped ReadOnlySpan<byte> partition, long number, scoped ReadOnlySpan<byte> name = default)
    {
        _value.Clear();
        _value.AppendVarint(number);
        var key = JournalKeys.Of(partition, kind, name, keys.Scratch);
        if (number == 0) keys.Staged.Delete(key);
        else keys.Staged.Put(key, _value.Span);
    }
}
