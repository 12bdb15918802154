using Cluster.Storage.Keys;

namespace Cluster.Storage;

// Reads of heads and pages through the CollectionCache (S25). Strings stay out of it.
public sealed partial class ShardStore
{
    /// <summary>How many keys <see cref="Prefetch"/> takes at most. More would displace each other in the processor's cache.</summary>
    public const int PrefetchMax = KeyDirectory.PrefetchMax;

    /// <summary>
    /// Like <see cref="ReadFromMemory"/>, for a span of exactly the value's length. A head or page is read through the cache. Any thread.
    /// </summary>
    public ValueReadOutcome ReadWholeFromMemory(in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value)
    {
        if (_state.CacheFor(hash, location) is not { } cache || value.Length != location.ValueLength(key.Length))
            return ReadFromMemory(location, key, value);
        if (cache.TryRead(_state.NumberInCache, hash, location, key, value))
            return ValueReadOutcome.Copied;
        var outcome = ReadFromMemory(location, key, value);
        if (outcome == ValueReadOutcome.Copied)
            cache.Put(_state.NumberInCache, hash, location, key, value);
        return outcome;
    }

    /// <summary>Lets the processor fetch the cached copy while the key is looked up. Any thread.</summary>
    public void PrefetchCached(in KeyHash hash) => _state.Cache?.PrefetchCopy(_state.NumberInCache, hash);

    /// <summary>
    /// Announces lookups and reads of heads or pages, so that the processor waits for their memory once and not key by key. Owner only.
    /// </summary>
    public void Prefetch(ReadOnlySpan<KeyHash> hashes)
    {
        var cache = _state.Cache;
        foreach (ref readonly var hash in hashes)
            cache?.PrefetchIndex(_state.NumberInCache, hash);
        _state.Directory.Prefetch(hashes);
        foreach (ref readonly var hash in hashes)
            cache?.PrefetchCopy(_state.NumberInCache, hash);
    }
}
