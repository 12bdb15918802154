using System.Collections.Concurrent;

namespace Cluster.Commands.Scripting;

/// <summary>What a <see cref="ScriptCache{T}"/> holds.</summary>
internal abstract class CachedScript(ReadOnlySpan<byte> source)
{
    public byte[] Source { get; } = source.ToArray();

    public byte[] Hash { get; } = ScriptHash.Of(source);

    internal bool WasUsed { get; set; }
}

/// <summary>
/// Scripts by hash and by source. When it is full, it evicts the oldest script that was not used again since eviction last passed it.
/// A stream of one-off scripts therefore leaves the others in place. Thread-safe; a lookup neither locks nor allocates.
/// </summary>
internal sealed class ScriptCache<T>(int countMax, int bytesMax, Action<T>? evicted = null) where T : CachedScript
{
    private readonly ConcurrentDictionary<byte[], T>.AlternateLookup<ReadOnlySpan<byte>> _byHash = NewIndex();
    private readonly ConcurrentDictionary<byte[], T>.AlternateLookup<ReadOnlySpan<byte>> _bySource = NewIndex();
    private readonly Queue<T> _order = [];
    private readonly Lock _changing = new();
    private long _bytes;

    public int Count => _byHash.Dictionary.Count;

    public T? FindByHash(ReadOnlySpan<byte> hash) => Find(_byHash, hash);

    public T? FindBySource(ReadOnlySpan<byte> source) => Find(_bySource, source);

    /// <summary>Keeps an equal script that is already there.</summary>
    public void Add(T script)
    {
        lock (_changing)
        {
            if (!_byHash.Dictionary.TryAdd(script.Hash, script)) return;
            _bySource.Dictionary[script.Source] = script;
            _bytes += script.Source.Length;
            for (int chances = _order.Count; _order.Count > 0 && (_order.Count >= countMax || _bytes > bytesMax);)
            {
                var oldest = _order.Dequeue();
                if (oldest.WasUsed && chances-- > 0) _order.Enqueue(oldest);
                else Remove(oldest);
                oldest.WasUsed = false;
            }

            _order.Enqueue(script);
        }
    }

    public void Clear()
    {
        lock (_changing)
        {
            while (_order.TryDequeue(out var script)) Remove(script);
        }
    }

    private static ConcurrentDictionary<byte[], T>.AlternateLookup<ReadOnlySpan<byte>> NewIndex() =>
        new ConcurrentDictionary<byte[], T>(new BytesComparer()).GetAlternateLookup<ReadOnlySpan<byte>>();

    private static T? Find(ConcurrentDictionary<byte[], T>.AlternateLookup<ReadOnlySpan<byte>> index, ReadOnlySpan<byte> key)
    {
        if (index.TryGetValue(key, out var script) && !script.WasUsed) script.WasUsed = true;
        return script;
    }

    private void Remove(T script)
    {
        _byHash.Dictionary.TryRemove(script.Hash, out _);
        _bySource.Dictionary.TryRemove(script.Source, out _);
        _bytes -= script.Source.Length;
        evicted?.Invoke(script);
    }

    private sealed class BytesComparer : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
    {
        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

        public int GetHashCode(byte[] bytes) => GetHashCode(bytes.AsSpan());

        public int GetHashCode(ReadOnlySpan<byte> alternate)
        {
            var hash = default(HashCode);
            hash.AddBytes(alternate);
            return hash.ToHashCode();
        }

        public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();
    }
}
