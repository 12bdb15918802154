using Cluster.Commands.Collections;

namespace Cluster.Commands.Streams;

/// <summary>Consecutive entries of a tree that several groups or consumers share. Each key begins with its owner's number.</summary>
internal readonly record struct OwnedRange(Tree Tree, long Start, long Count)
{
    /// <summary>All entries of the owner.</summary>
    public static OwnedRange Of(Tree tree, ulong owner) => Between(tree, new PackedNumbers(owner), new PackedNumbers(owner + 1));

    /// <summary>The owner's entries from the first ID to the last, both included.</summary>
    public static OwnedRange Of(Tree tree, ulong owner, StreamId first, StreamId last) =>
        Between(tree, KeyOf(owner, first), last == StreamId.Max ? new PackedNumbers(owner + 1) : KeyOf(owner, last.Next));

    public static PackedNumbers KeyOf(ulong owner, StreamId id) => new(owner, id.Millis, id.Sequence);

    /// <summary>The key after the owner's number.</summary>
    public static ReadOnlySpan<byte> NameOf(Entry entry)
    {
        var key = new PackedReader(entry.Key);
        key.Number();
        return key.Rest;
    }

    public static StreamId IdOf(Entry entry) => new PackedReader(NameOf(entry)).Id();

    public StreamId IdAt(long index) => IdOf(Tree.At(Start + index));

    public OwnedRange Take(long count) => this with { Count = Math.Min(Count, count) };

    public OwnedRange Skip(long count) => this with { Start = Start + Math.Min(Count, count), Count = Math.Max(0, Count - count) };

    public Tree.Enumerator GetEnumerator() => Tree.Read(Start, Count);

    public void Remove() => Tree.RemoveRange(Start, Count);

    /// <summary>A copy, which stays valid while the tree changes.</summary>
    public Span<StreamId> CopyIds(Keyspace keys)
    {
        var ids = keys.RentBuffer();
        foreach (var entry in this) IdOf(entry).AppendTo(ids);
        return StreamId.AllIn(ids);
    }

    public static OwnedRange Between(Tree tree, in PackedNumbers from, in PackedNumbers before) => Between(tree, from.Span, before.Span);

    public static OwnedRange Between(Tree tree, scoped ReadOnlySpan<byte> from, scoped ReadOnlySpan<byte> before)
    {
        long start = tree.RankOf(from, out _);
        return new OwnedRange(tree, start, Math.Max(0, tree.RankOf(before, out _) - start));
    }
}
