namespace Cluster.Storage.Log.Buffers;

/// <summary>
/// The in-memory tail of a log, shared by all readers and bounded in bytes. The oldest chunks are evicted first; chunks with unflushed
/// records are never evicted. The lock guards only the list and is not held for reading records or for I/O.
/// </summary>
internal sealed class WalBuffer(long bytesMax)
{
    private readonly Lock _gate = new();
    private readonly List<WalChunk> _chunks = [];
    private long _bytes;
    private long _oldest = long.MaxValue;

    public long Bytes => Volatile.Read(ref _bytes);

    public void Add(WalChunk chunk, Lsn flushed)
    {
        lock (_gate)
        {
            _chunks.Add(chunk);
            _bytes += chunk.Capacity;
            Trim(flushed);
            NoteOldest();
        }
    }

    public void TrimTo(Lsn flushed)
    {
        if (Bytes <= bytesMax)
            return;
        lock (_gate)
        {
            Trim(flushed);
            NoteOldest();
        }
    }

    /// <summary>Drops all chunks on truncation or close. Existing slices stay valid.</summary>
    public void Clear()
    {
        lock (_gate)
        {
            foreach (var chunk in _chunks)
                chunk.Release();
            _chunks.Clear();
            _bytes = 0;
            NoteOldest();
        }
    }

    /// <summary>
    /// Acquires the chunk that holds the record, and the following chunks up to <paramref name="maxBytes"/>. The caller must release each.
    /// Returns false if the record is not buffered.
    /// </summary>
    public bool Acquire(Lsn lsn, int maxBytes, List<WalChunk> into)
    {
        lock (_gate)
        {
            var index = IndexOf(lsn);
            if (index < 0 || _chunks[index].Last < lsn)
                return false;
            for (long bytes = 0; index < _chunks.Count && bytes < Math.Max(1, maxBytes); index++)
            {
                // The first chunk counts only from the record on; one chunk more than needed does no harm.
                if (into.Count > 0)
                    bytes += _chunks[index].Published;
                _chunks[index].AddReference();
                into.Add(_chunks[index]);
            }

            return true;
        }
    }

    /// <summary>Acquires the chunk that holds the location, or returns null.</summary>
    public WalChunk? Acquire(RecordLocation location)
    {
        // Most reads miss the buffer, so detect that without the lock.
        if (Place(location.Segment, location.Offset) < Volatile.Read(ref _oldest))
            return null;
        lock (_gate)
        {
            int low = 0, high = _chunks.Count - 1;
            while (low <= high)
            {
                var middle = (low + high) >>> 1;
                var chunk = _chunks[middle];
                if (chunk.Segment.Number < location.Segment
                    || (chunk.Segment.Number == location.Segment && chunk.FileStart <= location.Offset))
                    low = middle + 1;
                else
                    high = middle - 1;
            }

            if (high < 0)
                return null;
            var found = _chunks[high];
            if (found.Segment.Number != location.Segment || location.Offset + location.Length > found.FileStart + found.Published)
                return null;
            found.AddReference();
            return found;
        }
    }

    /// <summary>Orders locations by segment, then by offset, which is below 4 GiB.</summary>
    private static long Place(int segment, long offset) => ((long)segment << 32) | offset;

    private void NoteOldest() =>
        Volatile.Write(ref _oldest, _chunks.Count == 0 ? long.MaxValue : Place(_chunks[0].Segment.Number, _chunks[0].FileStart));

    private void Trim(Lsn flushed)
    {
        var drop = 0;
        while (_bytes > bytesMax && (drop < _chunks.Count - 1 || (drop < _chunks.Count && _chunks[drop].IsEnded))
            && _chunks[drop].Last <= flushed)
        {
            _bytes -= _chunks[drop].Capacity;
            _chunks[drop].Release();
            drop++;
        }

        if (drop > 0)
            _chunks.RemoveRange(0, drop);
    }

    private int IndexOf(Lsn lsn)
    {
        int low = 0, high = _chunks.Count - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            if (_chunks[middle].First <= lsn)
                low = middle + 1;
            else
                high = middle - 1;
        }

        return high;
    }
}
