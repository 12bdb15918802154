using System.Buffers;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Merge;

/// <summary>
/// Carries new value locations from the merge to the directory's writer. The merge fills the batch, the writer applies it in bounded steps,
/// and the merge fills it again. Its memory exists only during relocation.
/// </summary>
internal sealed class RelocationBatch
{
    public const int Capacity = 8192;

    private Relocation[] _items = [];
    private int _count;
    private int _applied;
    private int _full;
    private MergeSources? _sources;

    private struct Relocation
    {
        public KeyHash Hash;
        public ValueLocation To;
    }

    /// <summary>The writer currently owns the batch. Any thread.</summary>
    public bool IsFull => Volatile.Read(ref _full) != 0;

    public bool HasRoom => _count < Capacity;

    public bool IsEmpty => _count == 0;

    /// <summary>Merge only, while it owns the batch.</summary>
    public void Begin(MergeSources sources)
    {
        _sources = sources;
        _items = ArrayPool<Relocation>.Shared.Rent(Capacity);
        _count = 0;
    }

    public void Add(in KeyHash hash, ValueLocation to) => _items[_count++] = new Relocation { Hash = hash, To = to };

    /// <summary>Gives the batch to the writer.</summary>
    public void Offer()
    {
        _applied = 0;
        Volatile.Write(ref _full, 1);
    }

    /// <summary>Merge only, while it owns the batch.</summary>
    public void End()
    {
        if (_items.Length > 0)
            ArrayPool<Relocation>.Shared.Return(_items);
        _items = [];
        _count = 0;
    }

    /// <summary>Applies up to <paramref name="max"/> locations. Returns true if the batch went back to the merge. Writer only.</summary>
    public bool Apply(KeyState state, int max)
    {
        if (!IsFull)
            return false;
        var end = Math.Min(_count, _applied + max);
        Span<KeyHash> hashes = stackalloc KeyHash[DirectoryLoad.PrefetchMax];
        while (_applied < end)
        {
            var group = _items.AsSpan(_applied, Math.Min(hashes.Length, end - _applied));
            for (var i = 0; i < group.Length; i++)
                hashes[i] = group[i].Hash;
            state.Directory.Prefetch(hashes[..group.Length]);
            foreach (ref readonly var item in group)
                state.Move(item.Hash, _sources!, item.To);
            _applied += group.Length;
        }

        if (_applied < _count)
            return false;
        _count = 0;
        Volatile.Write(ref _full, 0);
        return true;
    }
}
