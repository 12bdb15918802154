namespace Cluster.Buckets.Pages;

/// <summary>
/// The newest committed version of some pages, of one bucket or of all buckets of a node. Set-associative with second-chance eviction.
/// Lookups take no lock.
/// </summary>
internal sealed class PageCache(long bytes)
{
    private const int Ways = 8;

    /// <summary>Spreads the first pages of different buckets over the sets.</summary>
    private const uint OwnerStride = 0x9E3779B1;

    private readonly Lock _gate = new();
    private readonly Entry?[] _entries = new Entry?[Math.Max(1, bytes / Page.Size / Ways) * Ways];
    private long _lastOwner;
    private uint _hand;

    /// <summary>The pages of one open bucket. No other part ever finds them.</summary>
    public Part NewPart() => new(this, Interlocked.Increment(ref _lastOwner));

    private Span<Entry?> SetOf(long owner, int id) =>
        _entries.AsSpan((int)(((uint)owner * OwnerStride + (uint)id) % (uint)(_entries.Length / Ways)) * Ways, Ways);

    private ref Entry? PlaceOf(long owner, int id)
    {
        var set = SetOf(owner, id);
        foreach (ref var entry in set)
            if (entry?.Is(owner, id) == true) return ref entry;
        foreach (ref var entry in set)
            if (entry is null) return ref entry;
        for (int step = 0; ; step++)
        {
            ref var entry = ref set[(int)(_hand++ % Ways)];
            if (!entry!.WasUsed || step == Ways) return ref entry;
            entry.WasUsed = false;
        }
    }

    public sealed class Part(PageCache cache, long owner)
    {
        public byte[]? Find(int id)
        {
            foreach (ref var place in cache.SetOf(owner, id))
            {
                if (Volatile.Read(ref place) is not { } entry || !entry.Is(owner, id)) continue;
                if (!entry.WasUsed) entry.WasUsed = true;
                return entry.Bytes;
            }

            return null;
        }

        public bool HasRoomFor(int id) => cache.SetOf(owner, id)[^1] is null;

        /// <summary>Returns the buffer that the page displaced, unless the readers of another bucket may hold that.</summary>
        public byte[]? Put(Page page)
        {
            lock (cache._gate)
            {
                ref var place = ref cache.PlaceOf(owner, page.Id);
                var old = place;
                Volatile.Write(ref place, new Entry(owner, page.Id, page.Bytes) { WasUsed = old?.WasUsed == true });
                return old?.Owner == owner ? old.Bytes : null;
            }
        }

        public void Remove(int id)
        {
            lock (cache._gate)
            {
                foreach (ref var place in cache.SetOf(owner, id))
                    if (place?.Is(owner, id) == true) Volatile.Write(ref place, null);
            }
        }

        public void Clear()
        {
            lock (cache._gate)
            {
                foreach (ref var place in cache._entries.AsSpan())
                    if (place?.Owner == owner) Volatile.Write(ref place, null);
            }
        }
    }

    private sealed class Entry(long owner, int id, byte[] bytes)
    {
        public long Owner => owner;

        public byte[] Bytes => bytes;

        public bool WasUsed { get; set; }

        public bool Is(long otherOwner, int otherId) => id == otherId && owner == otherOwner;
    }
}
