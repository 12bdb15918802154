using System.Buffers.Binary;

namespace Cluster.Commands.Journals;

/// <summary>
/// Values in the order of their numbers, in a tree of system keys that grows at its end (docs/design/journal.md#series). The head holds
/// the newest entries of every height, so most appends read and write one key. One instance opens several series in turn.
/// Invariants: numbers ascend and heights never do; no stored node is empty; each has exactly one reference.
/// </summary>
internal ref struct Series(Keyspace keys)
{
    private const byte Version = 1;
    private const int HeaderBytes = 1 + sizeof(long);
    private const int LeafBytes = 1024, BranchBytes = 256;

    /// <summary>Such a value shares no leaf, so that reading its neighbours stays cheap.</summary>
    private const int LargeValueBytes = 16 << 10;

    private readonly ByteBuffer _key = keys.RentBuffer();

    /// <summary>The head, followed during a descent by the nodes on the way.</summary>
    private readonly ByteBuffer _path = keys.RentBuffer();

    private int _headKeyBytes;
    private bool _isChanged;
    private bool _keepsEmptyHead;

    /// <summary>The highest number so far, or 0. Only a series of events keeps it once it is empty.</summary>
    public readonly long Last => BinaryPrimitives.ReadInt64LittleEndian(_path.Span[1..]);

    private readonly ReadOnlySpan<byte> HeadKey => _key.Span[.._headKeyBytes];

    /// <summary>Saves the series that was open before.</summary>
    public void Open(scoped ReadOnlySpan<byte> partition, byte kind, scoped ReadOnlySpan<byte> name = default)
    {
        var key = JournalKeys.Of(partition, kind, name, keys.Scratch);
        if (key.SequenceEqual(HeadKey)) return;
        Save();
        (_headKeyBytes, _keepsEmptyHead) = (_key.Assign(key).Length, kind == JournalKeys.Events);
        _path.Clear();
        if (!keys.Staged.TryRead(HeadKey, _path)) _path.Append([Version, 0, 0, 0, 0, 0, 0, 0, 0]);
        if (_path.Span[0] != Version) throw new InvalidDataException($"a journal's series has the unknown version {_path.Span[0]}");
    }

    public void Save()
    {
        if (!_isChanged) return;
        _isChanged = false;
        if (_path.Length > HeaderBytes || _keepsEmptyHead) keys.Staged.Put(HeadKey, _path.Span);
        else keys.Staged.Delete(HeadKey);
    }

    /// <summary>Adds or replaces a value. That is cheapest if numbers ascend.</summary>
    public void Set(long number, scoped ReadOnlySpan<byte> value)
    {
        _isChanged = true;
        if (number > Last)
        {
            if (value.Length >= LargeValueBytes) Spill(leafBytes: 1);
            BinaryPrimitives.WriteInt64LittleEndian(_path.Span[1..], number);
            SeriesEntry.WriteValue(_path, number, value);
        }
        else
        {
            keys.Scratch.Clear();
            SeriesEntry.WriteValue(keys.Scratch, number, value);
            Replace(HeaderBytes, number, keys.Scratch.Span);
            GatherReferences();
        }

        if (_path.Length >= LeafBytes) Spill(LeafBytes);
    }

    public void Remove(long number) => _isChanged |= Replace(HeaderBytes, number, default);

    /// <summary>The value lies in <paramref name="buffer"/>.</summary>
    public readonly bool TryFind(long number, ByteBuffer buffer, out ReadOnlySpan<byte> value)
    {
        Read(number, number, buffer, bytes: 1);
        value = buffer.Length == 0 ? default : SeriesEntry.At(buffer.Span, 0).ValueIn(buffer);
        return buffer.Length > 0;
    }

    /// <summary>Fills the buffer with a range's entries, until it has that many bytes. Returns the number through which it got.</summary>
    public readonly long Read(long first, long last, ByteBuffer to, int bytes)
    {
        to.Clear();
        return Collect(HeaderBytes, first, last, to, bytes) ?? last;
    }

    /// <summary>Appends the last few entries up to that number, at least one if there is any.</summary>
    public readonly void ReadBack(long last, ByteBuffer to) => CollectBack(HeaderBytes, last, to);

    /// <summary>Like the other descents, it works on the node from that offset to the path's end. Null: later nodes are needed.</summary>
    private readonly long? Collect(int node, long first, long last, ByteBuffer to, int bytes)
    {
        for (int at = Seek(node, first, out _), end = _path.Length; at < end;)
        {
            var entry = SeriesEntry.At(_path.Span, at);
            if (entry.Height > 0)
            {
                long? through = Collect(Load(entry), first, last, to, bytes);
                _path.Truncate(end);
                if (through is not null) return through;
            }
            else if (entry.Number <= last) to.Append(_path.Span[at..entry.End]);

            if (entry.Number >= last || to.Length >= bytes) return Math.Min(entry.Number, last);
            at = entry.End;
        }

        return null;
    }

    private readonly bool CollectBack(int node, long last, ByteBuffer to)
    {
        int end = _path.Length, at = Seek(node, last, out var before);
        if (at < end && SeriesEntry.At(_path.Span, at) is var next)
        {
            if (next.Height > 0 && CollectBackBelow(next, last, to)) return true;
            if (next.Height == 0 && next.Number == last) (before, at) = (next, next.End);
        }

        if (before.Height > 0) return CollectBackBelow(before, last, to);
        to.Append(_path.Span[Math.Min(at, StartOfHeight(node, 0))..at]);
        return at > node;
    }

    private readonly bool CollectBackBelow(SeriesEntry reference, long last, ByteBuffer to)
    {
        int child = Load(reference);
        bool found = CollectBack(child, last, to);
        _path.Truncate(child);
        return found;
    }

    /// <summary>Returns whether the node itself has changed.</summary>
    private readonly bool Replace(int node, long number, scoped ReadOnlySpan<byte> replacement)
    {
        int end = _path.Length, at = Seek(node, number, out _);
        var entry = at < end ? SeriesEntry.At(_path.Span, at) : new SeriesEntry(number, 0, end, end);
        if (entry.Height == 0)
        {
            int removed = entry.Number == number ? entry.End - at : 0;
            _path.Splice(at, removed, replacement);
            return removed + replacement.Length > 0;
        }

        bool isChanged = Replace(Load(entry), number, replacement), isEmpty = _path.Length == end;
        var cut = isChanged && !replacement.IsEmpty ? CutOf(end, entry.Height) : null;
        if (cut is { } first) keys.Staged.Put(KeyOf(first.Number, entry.Height), _path.Span[end..first.End]);
        if (isEmpty) keys.Staged.Delete(KeyOf(entry.Number, entry.Height));
        else if (isChanged) keys.Staged.Put(KeyOf(entry.Number, entry.Height), _path.Span[(cut?.End ?? end)..]);
        _path.Truncate(end);
        if (isEmpty) _path.Splice(at, entry.End - at, default);
        if (cut is { } added) _path.Splice(at, 0, ReferenceTo(added.Number, entry.Height));
        return isEmpty || cut is not null;
    }

    /// <summary>The last entry of the first half of the path's last node, if that has grown so much that it must be split.</summary>
    private readonly SeriesEntry? CutOf(int node, int height)
    {
        int bytes = _path.Length - node;
        if (bytes < 2 * (height == 1 ? LeafBytes : BranchBytes)) return null;
        SeriesEntry? cut = null;
        for (int at = node; at < node + bytes / 2;)
        {
            var entry = SeriesEntry.At(_path.Span, at);
            if (entry.End < _path.Length) cut = entry;
            at = entry.End;
        }

        return cut;
    }

    /// <summary>Splits add references in the middle of the head. Those of one height become a branch when they are too many.</summary>
    private readonly void GatherReferences()
    {
        for (int height = 1; StartOfHeight(HeaderBytes, height - 1) is > HeaderBytes and var end; height++)
        {
            int start = StartOfHeight(HeaderBytes, height);
            if (end - start < 2 * BranchBytes) continue;
            var last = SeriesEntry.At(_path.Span, start);
            while (last.End < end) last = SeriesEntry.At(_path.Span, last.End);
            keys.Staged.Put(KeyOf(last.Number, height + 1), _path.Span[start..end]);
            _path.Splice(start, end - start, ReferenceTo(last.Number, height + 1));
        }
    }

    private readonly ReadOnlySpan<byte> ReferenceTo(long number, int height) => KeyOf(number, height)[_headKeyBytes..];

    /// <summary>Moves the head's values into a leaf if they fill one, and then likewise its references of each height.</summary>
    private readonly void Spill(int leafBytes)
    {
        for (int height = 0; ; height++)
        {
            int start = StartOfHeight(HeaderBytes, height);
            if (_path.Length - start < (height == 0 ? leafBytes : BranchBytes)) return;
            keys.Staged.Put(KeyOf(Last, height + 1), _path.Span[start..]);
            _path.Truncate(start);
            SeriesEntry.WriteReference(_path, Last, height + 1);
        }
    }

    /// <summary>The offset of the first entry with at least that number.</summary>
    private readonly int Seek(int at, long number, out SeriesEntry before)
    {
        before = default;
        for (var path = _path.Span; at < path.Length && SeriesEntry.At(path, at) is var entry && entry.Number < number; at = entry.End)
            before = entry;
        return at;
    }

    private readonly int StartOfHeight(int at, int height)
    {
        while (at < _path.Length && SeriesEntry.At(_path.Span, at) is var entry && entry.Height > height) at = entry.End;
        return at;
    }

    private readonly int Load(SeriesEntry reference)
    {
        int node = _path.Length;
        keys.Spend(20);
        return keys.Staged.TryRead(KeyOf(reference.Number, reference.Height), _path)
            ? node
            : throw new InvalidDataException($"the node of a journal's series that ends with {reference.Number} is missing");
    }

    private readonly ReadOnlySpan<byte> KeyOf(long number, int height)
    {
        _key.Truncate(_headKeyBytes);
        SeriesEntry.WriteReference(_key, number, height);
        return _key.Span;
    }
}
