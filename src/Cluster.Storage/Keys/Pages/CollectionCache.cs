using System.Buffers;
using System.Numerics;
using System.Runtime.Intrinsics.X86;
using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Pages;

/// <summary>
/// Copies of the strings, heads and pages that were used recently, in bounded unmanaged memory. It saves a system call for each of them.
/// The stores of a process share one. Any thread.
/// </summary>
/// <remarks>
/// A key's hash names a place, and each ring has a range of places. The cache grows by splitting a full ring, and shrinks by joining
/// neighbours. A ring's places change only under its lock, so a key never has a copy in a second ring.
/// S25: a copy is returned only for the store, key and location that it was made for. A store never uses a location for other bytes, so
/// nothing is ever invalidated: after a write, a truncation or a snapshot the lookups simply name other locations or another store.
/// S26: a page's copy that carries its store's <see cref="KeyState.CacheGeneration"/> is its newest value, and needs no lookup.
/// </remarks>
internal sealed class CollectionCache
{
    /// <summary>A cache of any size takes a key and value of this size together. No cache takes a longer key.</summary>
    public const int EntryBytesMax = 4000;

    /// <summary>The limit for a key and value where rings are large. Longer strings have pages, and are not read directly.</summary>
    internal const int LargeEntryBytesMax = (64 << 10) + EntryBytesMax;

    /// <summary>A ring holds at least this many large copies.</summary>
    private const int LargeEntriesPerRing = 8;

    /// <summary>128 GiB, which <see cref="MemoryPlan.CacheCapacityMax"/> repeats.</summary>
    internal const long CapacityMax = (long)PlacesMax * CacheRing.BytesMax;

    private const int PlacesMax = ushort.MaxValue + 1;
    private const long ProcessBytesMin = 64L << 20;

    private static readonly Lazy<CollectionCache> Shared = new(static () =>
    {
        var plan = MemoryBudget.OfProcess.Plan;
        var cache = new CollectionCache(Math.Min(ProcessBytesMin, plan.CacheBytesMin), plan.CacheBytesMax);
        cache.LimitTo(plan.CacheBytesMin);
        return cache;
    });

    private readonly CacheRing[] _places;
    private readonly int _ringBytes;
    private readonly int _entryBytesMax;
    private readonly Lock _resizing = new();
    private volatile int _rings;
    private volatile int _ringsMax;
    private uint _lastStore;

    /// <param name="bytesMin">What it starts with, at least 8 KiB.</param>
    /// <param name="bytesMax">What it may grow to. The index takes another 16th. Memory is touched only as it fills.</param>
    public CollectionCache(long bytesMin, long bytesMax)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytesMin, 8 << 10);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytesMin, bytesMax);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytesMax, CapacityMax);
        var firstBytes = 1L << (int)long.Log2(bytesMin);
        _ringBytes = (int)Math.Min(firstBytes, CacheRing.BytesMax);
        _entryBytesMax = Math.Clamp(_ringBytes / LargeEntriesPerRing, EntryBytesMax, LargeEntryBytesMax);
        (_rings, _ringsMax) = ((int)(firstBytes / _ringBytes), (int)Math.Min(bytesMax / _ringBytes, PlacesMax));
        _places = new CacheRing[BitOperations.RoundUpToPowerOf2((uint)_ringsMax)];
        for (int first = 0, width = _places.Length / _rings; first < _places.Length; first += width)
            Publish(new CacheRing(_ringBytes, first, first + width));
    }

    public static CollectionCache OfProcess => Shared.Value;

    /// <summary>What copies could take without its growing.</summary>
    internal long Capacity => (long)_rings * _ringBytes;

    /// <summary>The memory that copies have taken.</summary>
    internal long Bytes
    {
        get
        {
            long bytes = 0;
            lock (_resizing)
            {
                for (var place = 0; place < _places.Length; place = _places[place].End)
                    bytes += _places[place].TouchedBytes;
            }

            return bytes;
        }
    }

    /// <summary>Sets what it may grow to, and frees what it has beyond that.</summary>
    internal void LimitTo(long bytes)
    {
        lock (_resizing)
        {
            _ringsMax = (int)Math.Clamp(bytes / _ringBytes, 1, _places.Length);
            // The rings with the fewest places go first, so that the others stay about equally loaded.
            for (var width = 2; _rings > _ringsMax; width *= 2)
            {
                for (var ring = _places[0]; ring.End < _places.Length && _rings > _ringsMax;)
                {
                    if (_places[ring.End].End - ring.First <= width)
                        Join(ring, _places[ring.End]);
                    else
                        ring = _places[ring.End];
                }
            }
        }
    }

    /// <summary>For a store that opens. Its file numbers start again, so it must not see the copies of an earlier opening.</summary>
    internal uint NewStore() => Interlocked.Increment(ref _lastStore);

    /// <summary>Fills <paramref name="value"/>, which has the length of the whole value.</summary>
    /// <param name="generation">The store's if the location is the key's newest, or else 0.</param>
    internal bool TryRead(
        uint store, in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, long generation = 0)
    {
        if (!Takes(key, value))
            return false;
        var address = AddressOf(store, hash);
        using var held = Hold(address.Place);
        return held.Ring.TryRead(address, location, key, value, generation);
    }

    /// <summary>Appends the key's copy if it was the newest value in that generation of its store (S26).</summary>
    internal bool TryReadNewest(uint store, in KeyHash hash, ReadOnlySpan<byte> key, long generation, IBufferWriter<byte> to)
    {
        var address = AddressOf(store, hash);
        using var held = Hold(address.Place);
        return held.Ring.TryReadNewest(address, key, generation, to);
    }

    /// <summary>Replaces the key's copy by the whole value at that location, or removes it if the value is too large.</summary>
    /// <param name="generation">The store's if the location is the key's newest, or else 0.</param>
    internal void Put(
        uint store, in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long generation = 0)
    {
        if (!Takes(key, value))
        {
            Remove(store, hash, key);
            return;
        }

        var address = AddressOf(store, hash);
        // Without the ring's lock this is a guess, which costs at most an early or late split.
        if (_places[address.Place].IsMissed)
            TrySplit(address.Place, key.Length + value.Length);
        using var held = Hold(address.Place);
        held.Ring.Put(address, location, key, value, generation);
    }

    /// <summary>
    /// Like <see cref="Put"/>, for a value that may never be read: it displaces no other copy. Returns the bytes by which the cache has
    /// grown for it.
    /// </summary>
    internal int PutIfRoom(
        uint store, in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long generation,
        bool mayGrow)
    {
        if (!Takes(key, value))
        {
            Remove(store, hash, key);
            return 0;
        }

        var address = AddressOf(store, hash);
        using (var held = Hold(address.Place))
        {
            if (held.Ring.TryPutBesideOthers(address, location, key, value, generation))
                return 0;
        }

        if (!mayGrow || !TrySplit(address.Place, key.Length + value.Length))
            return 0;
        using (var held = Hold(address.Place))
            held.Ring.TryPutBesideOthers(address, location, key, value, generation);
        return _ringBytes;
    }

    internal void Remove(uint store, in KeyHash hash, ReadOnlySpan<byte> key)
    {
        var address = AddressOf(store, hash);
        using var held = Hold(address.Place);
        held.Ring.Remove(address, key);
    }

    /// <summary>A merge has copied the value unchanged.</summary>
    internal void Move(uint store, in KeyHash hash, ValueLocation from, ValueLocation to)
    {
        if (from.Length > _entryBytesMax + KeyOperationFormat.HeaderBytes(from.HasExpiry))
            return;
        var address = AddressOf(store, hash);
        using var held = Hold(address.Place);
        held.Ring.Move(address, from, to);
    }

    /// <summary>Overlaps the processor's cache misses for values that are about to be read.</summary>
    internal void Prefetch(uint store, ReadOnlySpan<KeyHash> hashes, ReadOnlySpan<KeyLookup> found)
    {
        foreach (ref readonly var hash in hashes)
            PrefetchSet(store, hash);
        for (var i = 0; i < hashes.Length; i++)
        {
            if (found[i].Found)
                PrefetchCopy(store, hashes[i], found[i].Location.Length);
        }
    }

    internal void PrefetchSet(uint store, in KeyHash hash)
    {
        if (!Sse.IsSupported)
            return;
        var address = AddressOf(store, hash);
        _places[address.Place].PrefetchSet(address.Bits);
    }

    /// <summary>Reads the key's set, so it should follow <see cref="PrefetchSet"/> at some distance.</summary>
    internal void PrefetchCopy(uint store, in KeyHash hash, int bytes)
    {
        if (!Sse.IsSupported)
            return;
        var address = AddressOf(store, hash);
        _places[address.Place].PrefetchCopy(address.Bits, bytes);
    }

    private bool Takes(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        key.Length <= EntryBytesMax && key.Length + value.Length <= _entryBytesMax;

    /// <summary>The pages of different stores have the same hashes, so the store is mixed in.</summary>
    private CacheAddress AddressOf(uint store, in KeyHash hash)
    {
        var mixed = hash.Low ^ (store * 0x9e3779b97f4a7c15);
        return new CacheAddress(store, (int)(mixed >> 32) & (_places.Length - 1), (uint)mixed);
    }

    /// <summary>Locks the ring that has the place.</summary>
    private Held Hold(int place)
    {
        while (true)
        {
            var ring = Volatile.Read(ref _places[place]);
            ring.Enter();
            if (place < ring.End)
                return new Held(ring);
            ring.Exit();
        }
    }

    /// <summary>Does nothing while another thread resizes the cache, so that no reader waits for more than its own ring.</summary>
    private bool TrySplit(int place, int copyBytes)
    {
        if (_rings >= _ringsMax || !_places[place].NeedsSplit(copyBytes) || !_resizing.TryEnter())
            return false;
        try
        {
            var ring = _places[place];
            if (_rings >= _ringsMax || !ring.NeedsSplit(copyBytes))
                return false;
            var upper = new CacheRing(_ringBytes, (ring.First + ring.End) / 2, ring.End);
            using var held = Hold(place);
            ring.SplitInto(upper);
            Publish(upper);
            _rings++;
            return true;
        }
        catch (OutOfMemoryException)
        {
            // The cache works as well at its present size.
            _ringsMax = _rings;
            return false;
        }
        finally
        {
            _resizing.Exit();
        }
    }

    private void Join(CacheRing lower, CacheRing upper)
    {
        using Held first = Hold(lower.First), second = Hold(upper.First);
        lower.Absorb(upper);
        Publish(lower);
        _rings--;
    }

    private void Publish(CacheRing ring)
    {
        for (var place = ring.First; place < ring.End; place++)
            Volatile.Write(ref _places[place], ring);
    }

    private readonly ref struct Held(CacheRing ring)
    {
        public CacheRing Ring => ring;

        public void Dispose() => ring.Exit();
    }
}
