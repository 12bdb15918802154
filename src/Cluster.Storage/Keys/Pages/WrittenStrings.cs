using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Pages;

/// <summary>
/// The small strings that a leader has written and that are not yet in the cache. A copy costs several misses of the processor's cache,
/// which overlap only if a group is copied together. Owner only.
/// </summary>
/// <remarks>A copy may come late, because it is used only for its location (S25). Pages must not: theirs need no lookup (S26).</remarks>
internal sealed class WrittenStrings(CollectionCache cache, uint store)
{
    private const int CountMax = 32, BytesMax = 16 << 10;

    private Entry[]? _entries;
    private byte[]? _bytes;
    private int _count;
    private int _used;

    public bool HasRoom(int bytes) => _count < CountMax && _used + bytes <= BytesMax;

    public void Add(in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Rent();
        _entries[_count++] = new Entry(hash, location, _used, key.Length, value.Length);
        key.CopyTo(_bytes.AsSpan(_used));
        value.CopyTo(_bytes.AsSpan(_used + key.Length));
        _used += key.Length + value.Length;
    }

    /// <summary>Returns the bytes by which the cache has grown. It grows no further once they reach the limit.</summary>
    public long MoveToCache(long growthMax)
    {
        if (_entries is null || _bytes is null)
            return 0;
        var entries = _entries.AsSpan(0, _count);
        foreach (ref readonly var entry in entries)
            cache.PrefetchSet(store, entry.Hash);
        foreach (ref readonly var entry in entries)
            cache.PrefetchCopy(store, entry.Hash, entry.Location.Length);
        long growth = 0;
        foreach (ref readonly var entry in entries)
        {
            var key = _bytes.AsSpan(entry.Offset, entry.KeyLength);
            var value = _bytes.AsSpan(entry.Offset + entry.KeyLength, entry.ValueLength);
            growth += cache.PutIfRoom(store, entry.Hash, entry.Location, key, value, generation: 0, mayGrow: growth < growthMax);
        }

        ArrayPool<Entry>.Shared.Return(_entries);
        ArrayPool<byte>.Shared.Return(_bytes);
        (_entries, _bytes, _count, _used) = (null, null, 0, 0);
        return growth;
    }

    /// <summary>An idle store holds no buffer.</summary>
    [MemberNotNull(nameof(_entries), nameof(_bytes))]
    private void Rent()
    {
        _entries ??= ArrayPool<Entry>.Shared.Rent(CountMax);
        _bytes ??= ArrayPool<byte>.Shared.Rent(BytesMax);
    }

    private readonly record struct Entry(KeyHash Hash, ValueLocation Location, int Offset, int KeyLength, int ValueLength);
}
