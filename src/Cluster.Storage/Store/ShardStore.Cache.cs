using System.Buffers;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage;

// Reads through the CollectionCache (S25, S26).
public sealed partial class ShardStore
{
    /// <summary>Like <see cref="ReadFromMemory"/>. A span of exactly the value's length is read through the cache. Any thread.</summary>
    /// <param name="isNewest">The caller is the owner, and has the location from <see cref="Find(in KeyHash)"/>.</param>
    public ValueReadOutcome ReadWholeFromMemory(
        in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, bool isNewest = false) =>
        ReadThroughCache(hash, location, key, value, isNewest ? _state.CacheGeneration : 0, mayBlock: false, pin: null);

    /// <summary>
    /// Like <see cref="ReadFromDisk"/>, through the cache as <see cref="ReadWholeFromMemory"/>. Only this fills the cache on a file system
    /// that cannot read without blocking. Any thread.
    /// </summary>
    internal ValueReadOutcome ReadWholeFromDisk(ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, ValuePin? pin = null) =>
        ReadThroughCache(HashOf(key), location, key, value, generation: 0, mayBlock: true, pin);

    /// <summary>
    /// Appends the newest value of a page without a lookup, if the cache has it (S26). The value may be pending. Owner only.
    /// </summary>
    public bool TryReadCachedPage(in KeyHash hash, ReadOnlySpan<byte> key, IBufferWriter<byte> to) =>
        hash.IsPage && _state.Cache is { } cache && cache.TryReadNewest(_state.NumberInCache, hash, key, _state.CacheGeneration, to);

    private ValueReadOutcome ReadThroughCache(
        in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, long generation, bool mayBlock, ValuePin? pin)
    {
        var cache = value.Length == location.ValueLength(key.Length) ? _state.Cache : null;
        if (cache?.TryRead(_state.NumberInCache, hash, location, key, value, generation) == true)
            return ValueReadOutcome.Copied;
        var outcome = ValueReader.Read(_files, location, key, value, now: 0, mayBlock, pin);
        if (outcome == ValueReadOutcome.Copied)
            cache?.Put(_state.NumberInCache, hash, location, key, value, generation);
        return outcome;
    }
}
