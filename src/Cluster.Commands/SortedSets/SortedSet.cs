using System.Buffers.Binary;
using Cluster.Commands.Collections;

namespace Cluster.Commands.SortedSets;

/// <summary>
/// An open sorted set. The table of its collection maps each member to its score. The tree has a key per member: the score in bytes that
/// sort like the numbers, and then the member. Invariant: both show the same elements. A score of -0 reads as 0.
/// </summary>
internal readonly struct SortedSet(Keyspace keys, Collection collection)
{
    private const int ScoreBytes = sizeof(double);
    private const ulong SignBit = 1UL << 63;

    private readonly ByteBuffer _key = keys.RentBuffer();

    public Collection Collection => collection;

    public long Count => collection.Table.Count;

    /// <summary>Opens the key that the argument names, or writes the error.</summary>
    public static bool TryOpen(ref CommandCall call, int index, out SortedSet set)
    {
        bool isOpen = call.TryOpen(index, KeyType.SortedSet, out var opened);
        set = isOpen ? new SortedSet(call.Keys, opened) : default;
        return isOpen;
    }

    /// <summary>An empty one without a key; see <see cref="Keyspace.Create"/>.</summary>
    public static SortedSet Create(Keyspace keys) => new(keys, keys.Create(KeyType.SortedSet));

    public bool TryScore(scoped ReadOnlySpan<byte> member, out double score)
    {
        bool found = collection.Table.TryFind(member, out var entry);
        score = found ? ScoreOf(entry) : 0;
        return found;
    }

    /// <summary>Adds the member or changes its score, which must not be NaN. Returns true if it is new.</summary>
    public bool Add(scoped ReadOnlySpan<byte> member, double score)
    {
        bool found = TryScore(member, out double old);
        if (!found || old != score) Put(member, score, found ? old : null);
        return !found;
    }

    /// <summary>Returns false if there is no such member.</summary>
    public bool Remove(scoped ReadOnlySpan<byte> member)
    {
        if (!TryScore(member, out double score)) return false;
        collection.Notes.Begin(NoteCode.ZRem)?.Add(member);
        collection.Tree.Remove(KeyOf(score, member));
        return collection.Table.Remove(member);
    }

    /// <summary>Up to that many elements from a rank on, upwards or downwards. The set must not change meanwhile.</summary>
    public Enumerator Read(long rank, long count, bool backwards = false) => new(collection.Tree.Read(rank, count, backwards));

    /// <summary>All elements, by score and then by member.</summary>
    public Enumerator GetEnumerator() => Read(0, Count);

    /// <summary>The score in an entry of the table.</summary>
    internal static double ScoreOf(Entry entry) => WithoutNegativeZero(SignedScoreOf(entry));

    /// <summary>Keeps -0, which Redis shows in the result of a union or intersection.</summary>
    internal static double SignedScoreOf(Entry entry) => BinaryPrimitives.ReadDoubleLittleEndian(entry.Value);

    /// <summary>Leaves the tree alone.</summary>
    internal static void PutScore(HashTable table, scoped ReadOnlySpan<byte> member, double score)
    {
        Span<byte> bytes = stackalloc byte[ScoreBytes];
        BinaryPrimitives.WriteDoubleLittleEndian(bytes, score);
        table.Set(member, bytes);
    }

    /// <summary>Leaves the table alone.</summary>
    internal void PutOrder(scoped ReadOnlySpan<byte> member, double score) => collection.Tree.Set(KeyOf(score, member), default);

    /// <summary>Fills the empty tree from the table. It does so in order, which touches one path and leaves full leaves.</summary>
    internal void BuildOrder()
    {
        var order = new SortedKeys(keys);
        foreach (var entry in collection.Table) order.Add(KeyOf(ScoreOf(entry), entry.Key));
        order.AddTo(collection.Tree);
    }

    internal Enumerator Read(RankRange range, bool backwards) => Read(backwards ? range.End - 1 : range.Start, range.Count, backwards);

    internal Element At(long rank) => new(collection.Tree.At(rank).Key);

    /// <param name="old">The member's present score, or null if it is new.</param>
    internal void Put(scoped ReadOnlySpan<byte> member, double score, double? old)
    {
        collection.Notes.Begin(NoteCode.ZAdd)?.AddScore(score).Add(member);
        if (old is { } replaced) collection.Tree.Remove(KeyOf(replaced, member));
        collection.Tree.Set(KeyOf(score, member), default);
        PutScore(collection.Table, member, score);
    }

    /// <summary>Changes of the table leave the tree's pages alone, so the members need no copies.</summary>
    internal void Remove(RankRange range)
    {
        if (range.Count > keys.RemovedAtOnceMax)
            collection.Notes.Begin(NoteCode.ZRemRangeByRank)?.Add(range.Start).Add(range.End - 1);
        else if (collection.Notes.IsOn)
            foreach (var element in Read(range, backwards: false)) collection.Notes.Begin(NoteCode.ZRem)!.Add(element.Member);
        if (!collection.Trash.Takes(range.Count))
            foreach (var element in Read(range, backwards: false)) collection.Table.Remove(element.Member);
        collection.Tree.RemoveRange(range.Start, range.Count);
    }

    /// <summary>The number of elements before that one, which need not exist.</summary>
    internal long RankOf(double score, scoped ReadOnlySpan<byte> member, out bool found) =>
        collection.Tree.RankOf(KeyOf(score, member), out found);

    /// <summary>The number of elements with a lower score, or with a lower or equal one.</summary>
    internal long CountBelow(double score, bool orEqual)
    {
        Span<byte> key = stackalloc byte[ScoreBytes];
        BinaryPrimitives.WriteUInt64BigEndian(key, Sortable(score) + (orEqual ? 1UL : 0));
        return collection.Tree.RankOf(key, out _);
    }

    private static double WithoutNegativeZero(double score) => score == 0 ? 0 : score;

    private static ulong Sortable(double score)
    {
        ulong bits = BitConverter.DoubleToUInt64Bits(WithoutNegativeZero(score));
        return bits < SignBit ? bits | SignBit : ~bits;
    }

    /// <summary>Valid until the next key is built.</summary>
    private ReadOnlySpan<byte> KeyOf(double score, scoped ReadOnlySpan<byte> member) => KeyOf(score, member, _key);

    internal static ReadOnlySpan<byte> KeyOf(double score, scoped ReadOnlySpan<byte> member, ByteBuffer to)
    {
        to.Clear();
        BinaryPrimitives.WriteUInt64BigEndian(to.Reserve(ScoreBytes), Sortable(score));
        to.Append(member);
        return to.Span;
    }

    /// <summary>A member and its score. It is valid until the set changes.</summary>
    public readonly ref struct Element
    {
        private readonly ReadOnlySpan<byte> _key;

        internal Element(ReadOnlySpan<byte> key) => _key = key;

        public ReadOnlySpan<byte> Member => _key[ScoreBytes..];

        public double Score
        {
            get
            {
                ulong bits = BinaryPrimitives.ReadUInt64BigEndian(_key);
                return BitConverter.UInt64BitsToDouble(bits < SignBit ? ~bits : bits & ~SignBit);
            }
        }
    }

    public ref struct Enumerator
    {
        private Tree.Enumerator _entries;

        internal Enumerator(Tree.Enumerator entries) => _entries = entries;

        public readonly Element Current => new(_entries.Current.Key);

        public readonly Enumerator GetEnumerator() => this;

        public bool MoveNext() => _entries.MoveNext();
    }
}
