namespace Cluster.Storage.Sessions;

/// <summary>
/// One session's state in a shard: its highest sequence number and the replies of the last <see cref="SessionLimits.Window"/> writes. The
/// window is contiguous, from Highest − Count + 1 to Highest. A write that left no record has an entry without an LSN.
/// </summary>
internal sealed class SessionWindow(Guid id)
{
    private const int NotKept = -1;

    private (Lsn Lsn, int Offset, int Length)[] _entries = new (Lsn, int, int)[4];
    private byte[] _replies = [];
    private int _head;
    private int _used;

    public Guid Id { get; } = id;

    /// <summary>The record that opened the session in this shard, by which later records refer to it. None in a version 1 table.</summary>
    public Lsn Opening { get; set; }

    /// <summary>Replicated log time of its newest write.</summary>
    public long LastUsed { get; set; }

    public long Highest { get; private set; }

    public int Count { get; private set; }

    /// <summary>The size charged against the table's limit. Identical on every replica, regardless of actual memory use.</summary>
    public long Bytes { get; private set; } = SessionLimits.SessionBytes;

    /// <summary>Neighbours in the order of last use.</summary>
    public SessionWindow? Older { get; set; }

    public SessionWindow? Newer { get; set; }

    public void Begin(long highest) => Highest = highest;

    /// <summary>Gives an empty window exactly the room for the entries that are restored next.</summary>
    public void Reserve(int entries, int replyBytes) => (_entries, _replies) = (new (Lsn, int, int)[entries], new byte[replyBytes]);

    public void Add(Lsn lsn, ReadOnlySpan<byte> reply, bool isKept)
    {
        if (Count == SessionLimits.Window)
            DropOldest();
        if (Count == _entries.Length)
            GrowEntries();
        int length = isKept ? reply.Length : NotKept;
        int offset = isKept ? Store(reply) : 0;
        _entries[(_head + Count) % _entries.Length] = (lsn, offset, length);
        Count++;
        Highest++;
        Bytes += SessionLimits.EntryBytes + (isKept ? reply.Length : 0);
    }

    /// <summary>Advances to this sequence number. The skipped numbers left no record.</summary>
    public void AddThrough(long sequence, Lsn lsn, ReadOnlySpan<byte> reply, bool isKept)
    {
        if (sequence - Highest > SessionLimits.Window)
        {
            while (Count > 0)
                DropOldest();
            Highest = sequence - 1;
        }

        while (Highest + 1 < sequence)
            Add(Lsn.None, default, isKept: true);
        Add(lsn, reply, isKept);
    }

    /// <summary>Adds another record to the highest sequence number.</summary>
    public void Extend(Lsn lsn, ReadOnlySpan<byte> reply, bool isKept)
    {
        ref var entry = ref _entries[(_head + Count - 1) % _entries.Length];
        entry.Lsn = lsn;
        if (entry.Length == NotKept)
            return;
        if (!isKept || entry.Length + reply.Length > SessionLimits.SequenceBytesMax)
        {
            Bytes -= entry.Length;
            entry.Length = NotKept;
            return;
        }

        // The newest reply is the last one in the buffer, so it grows in place.
        int offset = Store(reply);
        if (entry.Length == 0)
            entry.Offset = offset;
        entry.Length += reply.Length;
        Bytes += reply.Length;
    }

    /// <summary>Returns false if the sequence number is outside the window.</summary>
    public bool TryFind(long sequence, out Lsn lsn, out ReadOnlySpan<byte> reply, out bool isKept)
    {
        long index = sequence - (Highest - Count + 1);
        if (index < 0 || index >= Count)
        {
            lsn = Lsn.None;
            reply = default;
            isKept = false;
            return false;
        }

        ref readonly var entry = ref _entries[(_head + (int)index) % _entries.Length];
        lsn = entry.Lsn;
        isKept = entry.Length != NotKept;
        reply = isKept ? _replies.AsSpan(entry.Offset, entry.Length) : default;
        return true;
    }

    private void DropOldest()
    {
        Bytes -= SessionLimits.EntryBytes + Math.Max(0, _entries[_head].Length);
        _head = (_head + 1) % _entries.Length;
        Count--;
    }

    private void GrowEntries()
    {
        var entries = new (Lsn, int, int)[Math.Min(SessionLimits.Window, _entries.Length * 2)];
        for (int i = 0; i < Count; i++)
            entries[i] = _entries[(_head + i) % _entries.Length];
        _entries = entries;
        _head = 0;
    }

    /// <summary>Appends a reply to the buffer. When the buffer is full, live replies are compacted to the front.</summary>
    private int Store(ReadOnlySpan<byte> reply)
    {
        if (_used + reply.Length > _replies.Length)
            Compact(reply.Length);
        reply.CopyTo(_replies.AsSpan(_used));
        int offset = _used;
        _used += reply.Length;
        return offset;
    }

    private void Compact(int more)
    {
        int live = 0;
        for (int i = 0; i < Count; i++)
            live += Math.Max(0, _entries[(_head + i) % _entries.Length].Length);
        // Some room stays free, to amortize the copying. A full window has stopped growing and needs little; it may stay for minutes.
        int needed = live + more, wanted = Count >= SessionLimits.Window - 1 ? needed + needed / 4 : 2 * needed;
        byte[] to = needed + needed / 8 > _replies.Length ? new byte[Math.Max(32, wanted)] : _replies;
        _used = 0;
        for (int i = 0; i < Count; i++)
        {
            ref var entry = ref _entries[(_head + i) % _entries.Length];
            if (entry.Length <= 0)
                continue;
            // Offsets ascend from the oldest entry, so compaction never overwrites a reply that has yet to move.
            _replies.AsSpan(entry.Offset, entry.Length).CopyTo(to.AsSpan(_used));
            entry.Offset = _used;
            _used += entry.Length;
        }

        _replies = to;
    }
}
