using System.Runtime.InteropServices;

namespace Cluster.Storage.Keys;

/// <summary>
/// Copies of the heads and pages that were used recently, in a fixed amount of unmanaged memory. It saves a system call for each of them.
/// The stores of a process share one. Any thread.
/// </summary>
/// <remarks>
/// S25: a copy is returned only for the store, key and location that it was made for. A store never uses a location for other bytes, so
/// nothing is ever invalidated: after a write, a truncation or a snapshot the lookups simply name other locations or another store.
/// </remarks>
public sealed unsafe class CollectionCache
{
    /// <summary>The limit for a key and its value together. A larger one gains little from a saved system call.</summary>
    public const int EntryBytesMax = 4000;

    private const long ProcessBytes = 64L << 20;

    /// <summary>Each ring has its own lock, so that shards rarely wait for each other.</summary>
    private const int RingBytesMax = 4 << 20;

    private readonly CacheRing[] _rings;
    private readonly byte* _memory;
    private uint _lastStore;

    /// <param name="bytes">A power of two, at least 8 KiB. The index takes another 32nd. Memory is touched only as it fills.</param>
    public CollectionCache(long bytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytes, 8 << 10);
        ArgumentOutOfRangeException.ThrowIfNotEqual(long.PopCount(bytes), 1, nameof(bytes));
        var ringBytes = (int)Math.Min(bytes, RingBytesMax);
        _rings = new CacheRing[bytes / ringBytes];
        var stride = CacheRing.MemoryFor(ringBytes);
        _memory = (byte*)NativeMemory.AllocZeroed((nuint)((long)_rings.Length * stride + CacheRing.LineBytes));
        var aligned = _memory + (-(nint)_memory & (CacheRing.LineBytes - 1));
        for (var i = 0; i < _rings.Length; i++)
            _rings[i] = new CacheRing(aligned + (long)i * stride, ringBytes);
    }

    ~CollectionCache() => NativeMemory.Free(_memory);

    public static CollectionCache OfProcess { get; } = new(ProcessBytes);

    /// <summary>For a store that opens. Its file numbers start again, so it must not see the copies of an earlier opening.</summary>
    internal uint NewStore() => Interlocked.Increment(ref _lastStore);

    /// <summary>Fills <paramref name="value"/>, which has the length of the whole value.</summary>
    internal bool TryRead(uint store, in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value)
    {
        var found = RingOf(store, hash, out var bits).TryRead(store, bits, location, key, value);
        GC.KeepAlive(this);
        return found;
    }

    /// <summary>Replaces the key's copy by the whole value at that location.</summary>
    internal void Put(uint store, in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (key.Length + value.Length <= EntryBytesMax)
            RingOf(store, hash, out var bits).Put(store, bits, location, key, value);
        GC.KeepAlive(this);
    }

    /// <summary>A merge has copied the value unchanged.</summary>
    internal void Move(uint store, in KeyHash hash, ValueLocation from, ValueLocation to)
    {
        RingOf(store, hash, out var bits).Move(store, bits, from, to);
        GC.KeepAlive(this);
    }

    /// <summary>A hint to the processor, which should come a while before <see cref="PrefetchCopy"/>.</summary>
    internal void PrefetchIndex(uint store, in KeyHash hash) => RingOf(store, hash, out var bits).PrefetchIndex(bits);

    /// <summary>A hint to the processor.</summary>
    internal void PrefetchCopy(uint store, in KeyHash hash)
    {
        RingOf(store, hash, out var bits).PrefetchCopy(bits);
        GC.KeepAlive(this);
    }

    /// <summary>The pages of different stores have the same hashes, so the store is mixed in.</summary>
    private CacheRing RingOf(uint store, in KeyHash hash, out uint bits)
    {
        var mixed = hash.Low + store * 0x9e3779b97f4a7c15;
        bits = (uint)mixed;
        return _rings[(int)(mixed >> 32) & (_rings.Length - 1)];
    }
}
