using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Commands.Collections;

namespace Cluster.Commands.SortedSets;

/// <summary>Gathers the keys of a sorted set's tree, and adds them in their order.</summary>
internal readonly struct SortedKeys(Keyspace keys)
{
    /// <summary>Sorting cannot be interrupted, so it counts in advance.</summary>
    private const int StepsPerKey = 3;

    private readonly ByteBuffer _bytes = keys.RentBuffer();
    private readonly ByteBuffer _places = keys.RentBuffer();

    /// <summary>A key begins with the eight bytes of its score.</summary>
    public void Add(ReadOnlySpan<byte> key)
    {
        var place = new Place(BinaryPrimitives.ReadUInt64BigEndian(key), _bytes.Length, key.Length);
        var bytes = MemoryMarshal.AsBytes(new ReadOnlySpan<Place>(in place));
        keys.Spend(StepsPerKey);
        keys.Staged.UseMemory(key.Length + bytes.Length);
        _places.Append(bytes);
        _bytes.Append(key);
    }

    public void AddTo(Tree tree)
    {
        var places = MemoryMarshal.Cast<byte, Place>(_places.Span);
        places.Sort(new ByKey(_bytes));
        foreach (var place in places) tree.Set(_bytes.Span.Slice(place.Offset, place.Length), default);
        keys.Staged.UseMemory(-(_bytes.Length + (long)_places.Length));
    }

    private readonly record struct Place(ulong Score, int Offset, int Length);

    private sealed class ByKey(ByteBuffer bytes) : IComparer<Place>
    {
        public int Compare(Place x, Place y) => x.Score != y.Score
            ? x.Score.CompareTo(y.Score)
            : bytes.Span.Slice(x.Offset, x.Length).SequenceCompareTo(bytes.Span.Slice(y.Offset, y.Length));
    }
}
