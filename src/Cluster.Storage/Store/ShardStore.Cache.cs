using System.Buffers;
using Cluster.Storage.Keys;

namespace Cluster.Storage;

// Reads of heads and pages through the CollectionCache (S25, S26). Strings stay out of it.
public sealed partial class ShardStore
{
    /// <summary>
    /// Like <see cref="ReadFromMemory"/>, for a span of exactly the value's length. A head or page is read through the cache. Any thread.
    /// </summary>
    /// <param name="isNewest">The caller is the owner, and has the location from <see cref="Find(in KeyHash)"/>.</param>
    public ValueReadOutcome ReadWholeFromMemory(
        in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, bool isNewest = false)
    {
        if (_state.CacheFor(hash, location) is not { } cache || value.Length != location.ValueLength(key.Length))
            return ReadFromMemory(location, key, value);
        var generation = isNewest ? _state.CacheGeneration : 0;
        if (cache.TryRead(_state.NumberInCache, hash, location, key, value, generation))
            return ValueReadOutcome.Copied;
        var outcome = ReadFromMemory(location, key, value);
        if (outcome == ValueReadOutcome.Copied)
            cache.Put(_state.NumberInCache, hash, location, key, value, generation);
        return outcome;
    }

    /// <summary>
    /// Appends the newest value of a page without a lookup, if the cache has it (S26). The value may be pending. Owner only.
    /// </summary>
    public bool TryReadCachedPage(in KeyHash hash, ReadOnlySpan<byte> key, IBufferWriter<byte> to) =>
        hash.IsPage && _state.Cache is { } cache && cache.TryReadNewest(_state.NumberInCache, hash, key, _state.CacheGeneration, to);
}
