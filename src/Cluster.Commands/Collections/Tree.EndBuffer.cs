namespace Cluster.Commands.Collections;

// The newest entries at one end of a list or stream lie in the head, so that most pushes read and write no page (C30).
// Invariants:
// I1 The sequence is the buffer followed by the leaves, or the leaves followed by the buffer. The branches count only the leaves.
// I2 Entries in the order of their keys are buffered only at the last end.
// I3 A read never spills the buffer.
internal sealed partial class Tree
{
    /// <summary>In the byte of the height: an end buffer follows the root.</summary>
    private const int BufferFlag = 0x80;

    internal const int BufferBytesMax = LeafBytesMax / 2;

    private readonly Page _buffer = new();
    private int _buffered;
    private bool _isBufferFirst;

    internal bool HasBuffer => _buffered > 0;

    internal ReadOnlySpan<byte> Buffer => _buffer.Span;

    internal long BufferRank => _isBufferFirst ? 0 : _inLeaves;

    internal int LeavesRank => _isBufferFirst ? _buffered : 0;

    /// <summary>Adds an entry whose key is above all others.</summary>
    public void Append(scoped ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value)
    {
        if (TryBuffer(key, value, isFirst: false)) return;
        SeekRank(_inLeaves, _inLeaves);
        Write(key, value, replaces: false);
    }

    /// <summary>If it returns false, the buffer is empty.</summary>
    private bool TryBuffer(scoped ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value, bool isFirst)
    {
        if (isFirst != _isBufferFirst) Spill();
        if (!HasBuffer && _height == 0) return false;
        _keys.Spend(2);
        var encoded = Encode(key, value);
        _buffer.Splice(isFirst ? 0 : _buffer.Length, 0, encoded);
        (_buffered, _isBufferFirst) = (_buffered + 1, isFirst);
        _pages.Changed(null);
        // The next entry is probably as long as this one.
        if (_buffer.Length + encoded.Length > _keys.EndBufferBytesMax) Spill();
        return true;
    }

    /// <summary>Moves the buffer into the leaf beside it. What does not fit there becomes a new leaf.</summary>
    private void Spill()
    {
        if (!HasBuffer) return;
        SeekRank(BufferRank, _inLeaves);
        EditLeaf(0, _buffer.Span, _buffered);
        _buffer.Clear();
        _buffered = 0;
        if (_leaf.Length <= LeafBytesMax) return;
        CountPath();
        if (LeafCount == 1) return;
        _rank = _isBufferFirst ? 0 : _inLeaves - 1;
        int kept = _isBufferFirst ? EntriesWithin(_leaf.Length - LeafBytesMax - 1) + 1 : EntriesWithin(LeafBytesMax);
        SplitLeaf(Math.Clamp(kept, 1, LeafCount - 1));
    }

    /// <summary>The whole entries in the first bytes of the leaf, which must be longer.</summary>
    private int EntriesWithin(int bytes)
    {
        int entries = 0;
        for (int end = 0; (end = Entry.Skip(_leaf.Span, end, 1)) <= bytes;) entries++;
        return entries;
    }

    /// <summary>Finds an entry for a read, in the buffer or in a leaf.</summary>
    private void Locate(long rank)
    {
        long index = rank - BufferRank;
        if (index < 0 || index >= _buffered)
        {
            SeekRank(rank - LeavesRank, _inLeaves - 1);
            return;
        }

        _keys.Spend(2);
        (_leaf, _index, _offset) = (_buffer, (int)index, Entry.Skip(_buffer.Span, 0, (int)index));
    }

    /// <summary>Returns false if the key's place is before the buffer.</summary>
    private bool TrySeekBuffered(scoped ReadOnlySpan<byte> key, out bool found)
    {
        found = false;
        if (!HasBuffer) return false;
        _keys.Spend(2);
        int before = _offset = 0;
        (_leaf, _index) = (_buffer, EntrySearch.PassLower(_buffer.Span, key, ref _offset, ref before, out found));
        return found || _index > 0;
    }

    /// <summary>Removes the part of a range that lies in the buffer, and returns its length.</summary>
    private int RemoveBuffered(long rank, long count)
    {
        long first = Math.Max(rank, BufferRank), end = Math.Min(rank + count, BufferRank + _buffered);
        if (first >= end) return 0;
        int entries = (int)(end - first);
        Locate(first);
        _buffer.Splice(_offset, FreeValues(entries), default);
        _buffered -= entries;
        _pages.Changed(null);
        return entries;
    }

    private void LoadBuffer(ReadOnlySpan<byte> head, ref int at)
    {
        int entriesAndEnd = (int)Varint.Read(head, ref at), length = (int)Varint.Read(head, ref at);
        (_buffered, _isBufferFirst) = (entriesAndEnd >> 1, (entriesAndEnd & 1) != 0);
        _buffer.Assign(head.Slice(at, length));
        at += length;
    }

    private void SaveBuffer(ByteBuffer head)
    {
        head.AppendVarint(2 * _buffered + (_isBufferFirst ? 1 : 0));
        head.AppendVarint(_buffer.Length);
        head.Append(_buffer.Span);
    }
}
