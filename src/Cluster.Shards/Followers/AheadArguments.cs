using Cluster.Commands.Collections;
using Cluster.Platform.Memory;
using Cluster.Shards.Batches;

namespace Cluster.Shards.Followers;

/// <summary>
/// Arguments of large writes that arrived before the writes. This is only a cache: missing arguments are sent again with the batch or the
/// record.
/// </summary>
internal sealed class AheadArguments
{
    private static long BytesMax => MemoryBudget.Scale(160L << 20);

    /// <summary>Longer than a write may take. Older entries are dropped.</summary>
    private const long KeepMicros = 30_000_000;

    private readonly Dictionary<SessionStamp, Entry> _entries = [];
    private long _bytes;

    /// <summary>The entry from which the last record was assembled.</summary>
    private SessionStamp _used;

    /// <summary>The caller that takes an entry must release it or put it back.</summary>
    /// <param name="Bytes">In their own array, or in that of the batch.</param>
    /// <param name="Own">The batch, if the write started on this node.</param>
    /// <param name="At">The time of arrival in µs.</param>
    public readonly record struct Entry(ReadOnlyMemory<byte> Bytes, CommandBatch? Own, long At)
    {
        public void Release()
        {
            if (Own is not null) Own.Release();
            else if (LargeArrays.AreAlone(Bytes, out var segment)) LargeArrays.Return(segment.Array!);
        }
    }

    public int Count => _entries.Count;

    public bool TryAdd(SessionStamp stamp, ReadOnlyMemory<byte> bytes, long now)
    {
        Remove(stamp);
        var entry = new Entry(bytes, null, now);
        if (TryMakeRoom(bytes.Length))
        {
            Add(stamp, entry);
            return true;
        }

        entry.Release();
        return false;
    }

    /// <summary>For a write that started on this node.</summary>
    public void AddOwn(CommandBatch batch, long now)
    {
        Remove(batch.Stamp);
        if (!TryMakeRoom(batch.ArgumentBytes)) return;
        batch.Retain();
        Add(batch.Stamp, new Entry(batch.Arguments.Bytes.Memory, batch, now));
    }

    public bool TryTake(SessionStamp stamp, out Entry entry)
    {
        if (!_entries.Remove(stamp, out entry)) return false;
        _bytes -= entry.Bytes.Length;
        return true;
    }

    public void PutBack(SessionStamp stamp, in Entry entry)
    {
        if (_entries.ContainsKey(stamp)) entry.Release();
        else Add(stamp, entry);
    }

    /// <summary>More records of the same batch may follow. They precede those of the next batch, so only one used entry is kept.</summary>
    public void PutBackUsed(SessionStamp stamp, in Entry entry)
    {
        if (_used != stamp) Remove(_used);
        _used = stamp;
        PutBack(stamp, entry);
    }

    private void Remove(SessionStamp stamp)
    {
        if (TryTake(stamp, out var entry)) entry.Release();
    }

    public void Tick(long now) => GiveUp(now - KeepMicros);

    /// <summary>Drops the entries that arrived before that time.</summary>
    public void GiveUp(long before)
    {
        foreach (var (stamp, entry) in _entries)
            if (entry.At < before) Remove(stamp);
    }

    public void Clear()
    {
        foreach (var stamp in _entries.Keys) Remove(stamp);
    }

    /// <summary>Evicts the oldest entries. Most likely no record refers to them, as with APPEND, EXEC or many small values.</summary>
    private bool TryMakeRoom(long bytes)
    {
        if (bytes > BytesMax) return false;
        while (_entries.Count > 0 && _bytes + bytes > BytesMax) Remove(_entries.MinBy(entry => entry.Value.At).Key);
        return true;
    }

    private void Add(SessionStamp stamp, in Entry entry)
    {
        _entries.Add(stamp, entry);
        _bytes += entry.Bytes.Length;
    }
}
