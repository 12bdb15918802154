namespace Cluster.Sqlite.Backups;

/// <summary>Immutable values within a limit of bytes. The least recently used go first. Thread-safe.</summary>
internal sealed class ReadCache(long bytesMax)
{
    private const int EntryBytes = 160;

    private readonly Dictionary<(object Owner, long Id), LinkedListNode<Entry>> _entries = [];
    private readonly LinkedList<Entry> _byUse = [];
    private long _reservedBytes;
    private long _bytes;

    public long BytesMax => bytesMax;

    public long Bytes
    {
        get
        {
            lock (_entries) return _bytes + _reservedBytes;
        }
    }

    public T? Find<T>(object owner, long id)
        where T : class
    {
        lock (_entries)
        {
            if (!_entries.TryGetValue((owner, id), out var node)) return null;
            _byUse.Remove(node);
            _byUse.AddLast(node);
            return (T)node.Value.Value;
        }
    }

    public T Put<T>(object owner, long id, T value, long bytes)
        where T : class
    {
        lock (_entries)
        {
            if (_entries.TryGetValue((owner, id), out var old)) Remove(old);
            _entries[(owner, id)] = _byUse.AddLast(new Entry((owner, id), value, bytes + EntryBytes));
            _bytes += bytes + EntryBytes;
            Trim();
            return value;
        }
    }

    /// <summary>Up to half of the limit can go to values that their owners hold until <see cref="Release"/>.</summary>
    public bool TryReserve(long bytes)
    {
        lock (_entries)
        {
            if (_reservedBytes + bytes > bytesMax / 2) return false;
            _reservedBytes += bytes;
            Trim();
            return true;
        }
    }

    public void Release(long bytes)
    {
        lock (_entries) _reservedBytes -= bytes;
    }

    private void Trim()
    {
        while (_bytes + _reservedBytes > bytesMax) Remove(_byUse.First!);
    }

    private void Remove(LinkedListNode<Entry> node)
    {
        _entries.Remove(node.Value.Key);
        _byUse.Remove(node);
        _bytes -= node.Value.Bytes;
    }

    private readonly record struct Entry((object Owner, long Id) Key, object Value, long Bytes);
}
