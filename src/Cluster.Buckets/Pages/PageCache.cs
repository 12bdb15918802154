namespace Cluster.Buckets.Pages;

/// <summary>The newest committed version of some pages. Set-associative with second-chance eviction. Lookups take no lock.</summary>
internal sealed class PageCache(int capacity)
{
    private const int Ways = 8;

    private readonly Lock _gate = new();
    private readonly Entry[] _entries = new Entry[Math.Max(1, capacity / Ways) * Ways];
    private uint _hand;

    public byte[]? Find(int id)
    {
        foreach (ref var entry in SetOf(id))
        {
            if (entry.Id != id || Volatile.Read(ref entry.Bytes) is not { } bytes || new Page(bytes).Id != id) continue;
            if (!entry.WasUsed) entry.WasUsed = true;
            return bytes;
        }

        return null;
    }

    public bool HasRoomFor(int id) => SetOf(id)[^1].Bytes is null;

    /// <summary>Returns the buffer that the page displaced.</summary>
    public byte[]? Put(Page page)
    {
        lock (_gate)
        {
            ref var entry = ref PlaceOf(page.Id);
            entry.Id = page.Id;
            return Interlocked.Exchange(ref entry.Bytes, page.Bytes);
        }
    }

    /// <summary>The caller excludes concurrent calls of <see cref="Put"/>.</summary>
    public void Remove(int id)
    {
        foreach (ref var entry in SetOf(id))
            if (entry.Id == id) Volatile.Write(ref entry.Bytes, null);
    }

    private ref Entry PlaceOf(int id)
    {
        var set = SetOf(id);
        foreach (ref var entry in set)
            if (entry.Id == id && entry.Bytes is not null) return ref entry;
        foreach (ref var entry in set)
            if (entry.Bytes is null) return ref entry;
        for (int step = 0; ; step++)
        {
            ref var entry = ref set[(int)(_hand++ % Ways)];
            if (!entry.WasUsed || step == Ways) return ref entry;
            entry.WasUsed = false;
        }
    }

    private Span<Entry> SetOf(int id) => _entries.AsSpan((int)((uint)id % (uint)(_entries.Length / Ways)) * Ways, Ways);

    private struct Entry
    {
        public byte[]? Bytes;
        public int Id;
        public bool WasUsed;
    }
}
