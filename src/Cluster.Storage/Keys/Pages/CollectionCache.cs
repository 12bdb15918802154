using System.Buffers;
using System.Runtime.InteropServices;

namespace Cluster.Storage.Keys;

/// <summary>
/// Copies of the heads and pages that were used recently, in bounded unmanaged memory. It saves a system call for each of them.
/// The stores of a process share one. Any thread.
/// </summary>
/// <remarks>
/// S25: a copy is returned only for the store, key and location that it was made for. A store never uses a location for other bytes, so
/// nothing is ever invalidated: after a write, a truncation or a snapshot the lookups simply name other locations or another store.
/// S26: a page's copy that carries its store's <see cref="KeyState.CacheGeneration"/> is its newest value, and needs no lookup.
/// </remarks>
public sealed unsafe class CollectionCache
{
    /// <summary>The limit for a key and its value together. A larger one gains little from a saved system call.</summary>
    public const int EntryBytesMax = 4000;

    private const long ProcessBytesMin = 64L << 20, ProcessBytesMax = 256L << 20;

    private static readonly Lazy<CollectionCache> Shared = new(static () =>
    {
        var bytesMax = 1L << (int)long.Log2(MemoryBudget.Scale(ProcessBytesMax));
        return new CollectionCache(Math.Min(ProcessBytesMin, bytesMax), bytesMax);
    });

    private readonly CacheRing[] _rings;
    private readonly byte* _memory;
    private uint _lastStore;

    /// <param name="bytesMin">What writes may fill, at least 8 KiB.</param>
    /// <param name="bytesMax">
    /// What it grows to while reads miss: a power of two. The index takes another 32nd. Memory is touched only as it fills.
    /// </param>
    public CollectionCache(long bytesMin, long bytesMax)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(long.PopCount(bytesMax), 1, nameof(bytesMax));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytesMin, bytesMax);
        var ringBytes = (int)Math.Min(bytesMax, CacheRing.BytesMax);
        _rings = new CacheRing[bytesMax / ringBytes];
        ArgumentOutOfRangeException.ThrowIfLessThan(bytesMin / _rings.Length, 8 << 10, nameof(bytesMin));
        var (indexBytes, alignment) = (CacheRing.IndexBytesFor(ringBytes), CacheRing.LineBytes);
        _memory = (byte*)NativeMemory.AllocZeroed((nuint)(bytesMax + (long)_rings.Length * indexBytes + alignment));
        var copies = _memory + (-(nint)_memory & (alignment - 1));
        var indexes = copies + bytesMax;
        for (var i = 0; i < _rings.Length; i++)
        {
            _rings[i] = new CacheRing(
                copies + (long)i * ringBytes, (uint*)(indexes + i * indexBytes), (int)(bytesMin / _rings.Length), ringBytes);
        }
    }

    ~CollectionCache() => NativeMemory.Free(_memory);

    public static CollectionCache OfProcess => Shared.Value;

    /// <summary>For a store that opens. Its file numbers start again, so it must not see the copies of an earlier opening.</summary>
    internal uint NewStore() => Interlocked.Increment(ref _lastStore);

    /// <summary>Fills <paramref name="value"/>, which has the length of the whole value.</summary>
    /// <param name="generation">The store's if the location is the key's newest, or else 0.</param>
    internal bool TryRead(
        uint store, in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, long generation = 0)
    {
        if (key.Length + value.Length > EntryBytesMax)
            return false;
        var ring = RingOf(store, hash, out var bits);
        var found = ring.TryRead(store, bits, location, key, value, generation);
        if (!found)
            ring.NoteMiss(key.Length + value.Length);
        GC.KeepAlive(this);
        return found;
    }

    /// <summary>Appends the key's copy if it was the newest value in that generation of its store (S26).</summary>
    internal bool TryReadNewest(uint store, in KeyHash hash, ReadOnlySpan<byte> key, long generation, IBufferWriter<byte> to)
    {
        var found = RingOf(store, hash, out var bits).TryReadNewest(store, bits, key, generation, to);
        GC.KeepAlive(this);
        return found;
    }

    /// <summary>Replaces the key's copy by the whole value at that location, or removes it if the value is too large.</summary>
    /// <param name="generation">The store's if the location is the key's newest, or else 0.</param>
    internal void Put(
        uint store, in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long generation = 0)
    {
        if (key.Length + value.Length > EntryBytesMax)
            Remove(store, hash, key);
        else
            RingOf(store, hash, out var bits).Put(store, bits, location, key, value, generation);
        GC.KeepAlive(this);
    }

    internal void Remove(uint store, in KeyHash hash, ReadOnlySpan<byte> key)
    {
        RingOf(store, hash, out var bits).Remove(store, bits, key);
        GC.KeepAlive(this);
    }

    /// <summary>A merge has copied the value unchanged.</summary>
    internal void Move(uint store, in KeyHash hash, ValueLocation from, ValueLocation to)
    {
        RingOf(store, hash, out var bits).Move(store, bits, from, to);
        GC.KeepAlive(this);
    }

    /// <summary>The pages of different stores have the same hashes, so the store is mixed in.</summary>
    private CacheRing RingOf(uint store, in KeyHash hash, out uint bits)
    {
        var mixed = hash.Low ^ (store * 0x9e3779b97f4a7c15);
        bits = (uint)mixed;
        return _rings[(int)(mixed >> 32) & (_rings.Length - 1)];
    }
}
