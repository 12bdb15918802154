using System.Numerics;
using Cluster.Commands.Collections;

namespace Cluster.Commands.Json;

/// <summary>
/// The objects, arrays and strings of a document that are too large for one piece of text (docs/formats/json.md). Each has a number,
/// and its members, elements or pieces are a range of the collection's tree. The table finds a member by its name.
/// Invariants:
/// I1 Exactly one reference names each spread value, and the table has exactly the members of the tree.
/// I2 A number is never used again, so a new value belongs at the end of the tree, and a new member at the end of its object.
/// I3 All entries of an array or string have one key, and the last is an end mark. So an insertion by rank always lands before an entry
///    with its own key, and keeps the tree in order. That key is never searched for.
/// </summary>
internal sealed class SpreadValues(Keyspace keys, Collection collection, long nextNumber)
{
    public const int DefaultFlatBytesMax = 2048;

    /// <summary>In a key, a lower number is one byte. Any other is this plus the count of its bytes, and then those, big-endian.</summary>
    private const int LongNumber = 0xf0;

    private readonly ByteBuffer _key = keys.RentBuffer(), _entry = keys.RentBuffer();

    public long NextNumber { get; private set; } = nextNumber;

    private Tree Tree => collection.Tree;

    public static bool IsReference(ReadOnlySpan<byte> stored) => stored[0] < ' ';

    /// <summary>Where the value begins in the entry of a member.</summary>
    public static int ValueStartOf(ReadOnlySpan<byte> member) => JsonText.EndOf(member, 0) + 1;

    /// <summary>The number of the member with that key.</summary>
    public static long MemberNumberOf(ReadOnlySpan<byte> key) => ReadNumber(key[(key[0] < LongNumber ? 1 : 1 + key[0] - LongNumber)..]);

    /// <summary>The ranks of its entries, without the end mark.</summary>
    public (long First, long Count) RangeOf(ReadOnlySpan<byte> reference)
    {
        long first = Tree.RankOf(KeyOf(NumberOf(reference)), out _);
        long end = Tree.RankOf(KeyOf(NumberOf(reference) + 1), out _);
        return (first, end - first - (KindOf(reference) == JsonKind.Object ? 0 : 1));
    }

    public bool TryFindMember(ReadOnlySpan<byte> reference, ReadOnlySpan<byte> name, out Entry member)
    {
        member = default;
        if (!collection.Table.TryFind(NameKey(NumberOf(reference), name), out var named)) return false;
        return Tree.TryFind(KeyOf(NumberOf(reference), ReadNumber(named.Value)), out member)
            ? true
            : throw new InvalidDataException("a member of a JSON document has no value");
    }

    /// <summary>The bytes of a string without its escapes.</summary>
    public long LengthOfString(ReadOnlySpan<byte> reference)
    {
        var (first, count) = RangeOf(reference);
        return ReadNumber(Tree.At(first + count).Value);
    }

    /// <summary>Appends the text that a stored value stands for.</summary>
    public void AppendText(ReadOnlySpan<byte> stored, ByteBuffer to)
    {
        if (!IsReference(stored))
        {
            keys.NoteEntry(stored.Length);
            to.Append(stored);
            return;
        }

        var kind = KindOf(stored);
        var (first, count) = RangeOf(stored);
        var brackets = kind == JsonKind.Object ? "{}"u8 : kind == JsonKind.Array ? "[]"u8 : "\"\""u8;
        to.Append(brackets[0]);
        for (var entries = Tree.Read(first, count); entries.MoveNext();)
        {
            var entry = entries.Current.Value;
            if (kind != JsonKind.String && entries.Rank > first) to.Append((byte)',');
            int start = kind == JsonKind.Object ? ValueStartOf(entry) : 0;
            to.Append(entry[..start]);
            // A piece of a string has no control characters, so it is never taken for a reference.
            AppendText(entry[start..], to);
        }

        to.Append(brackets[1]);
    }

    /// <summary>Returns the text itself if it is small, and otherwise the reference to a new spread value.</summary>
    public ReadOnlyMemory<byte> Store(ReadOnlyMemory<byte> text)
    {
        if (IsFlat(text.Span)) return text;
        // One value is completed before those within it begin, so all entries are appended and leave full leaves behind.
        Queue<(long Number, ReadOnlyMemory<byte> Text)> waiting = [];
        var reference = Refer(text, waiting);
        while (waiting.TryDequeue(out var next)) Spread(next.Number, next.Text, waiting);
        return reference;
    }

    /// <summary>Removes what a stored value refers to. Returns the length of its text.</summary>
    public long Free(ReadOnlySpan<byte> stored)
    {
        if (!IsReference(stored)) return stored.Length;
        var (first, count) = RangeOf(stored);
        long commas = KindOf(stored) == JsonKind.String ? 0 : Math.Max(0, count - 1);
        if (KindOf(stored) != JsonKind.Object) Tree.RemoveRange(first + count, 1);
        return 2 + commas + Remove(stored, first, count);
    }

    /// <summary>Removes entries by their ranks. Returns the length of their texts, without the commas.</summary>
    public long Remove(ReadOnlySpan<byte> reference, long first, long count)
    {
        long bytes = 0;
        List<byte[]> inner = [];
        bool isObject = KindOf(reference) == JsonKind.Object;
        foreach (var entry in Tree.Read(first, count))
        {
            bytes += entry.ValueLength;
            if (!isObject && entry.HasOwnPage) continue;
            int start = isObject ? ValueStartOf(entry.Value) : 0;
            if (IsReference(entry.Value[start..])) inner.Add([.. entry.Value[start..]]);
            if (isObject) collection.Table.Remove(NameKey(NumberOf(reference), entry.Value[1..(start - 2)]));
        }

        Tree.RemoveRange(first, count);
        foreach (byte[] value in inner) bytes += Free(value) - value.Length;
        return bytes;
    }

    /// <summary>Returns the length of its text.</summary>
    public long RemoveMember(ReadOnlySpan<byte> reference, long number) =>
        Remove(reference, Tree.RankOf(KeyOf(NumberOf(reference), number), out _), 1);

    /// <param name="number">Null for a new member.</param>
    public void SetMember(ReadOnlySpan<byte> reference, long? number, ReadOnlySpan<byte> name, ReadOnlySpan<byte> stored)
    {
        long member = number ?? AddName(NumberOf(reference), name);
        _entry.Assign("\""u8);
        _entry.Append(name);
        _entry.Append("\":"u8);
        _entry.Append(stored);
        Tree.Set(KeyOf(NumberOf(reference), member), _entry.Span);
    }

    /// <summary>Inserts or replaces an element, or a piece of a string.</summary>
    public void WriteAt(ReadOnlySpan<byte> reference, long index, ReadOnlySpan<byte> stored, bool replaces)
    {
        long first = Tree.RankOf(KeyOf(NumberOf(reference)), out _);
        Tree.WriteAt(first + index, KeyOf(NumberOf(reference), 0), stored, replaces);
    }

    /// <param name="escaped">What stands between the quotes.</param>
    public void AppendToString(ReadOnlySpan<byte> reference, ReadOnlySpan<byte> escaped)
    {
        long length = LengthOfString(reference) + JsonText.Unescape(escaped).Length;
        var (first, count) = RangeOf(reference);
        if (count > 0 && Tree.At(first + count - 1).ValueLength + escaped.Length <= keys.JsonFlatBytesMax / 4)
        {
            WriteAt(reference, count - 1, [.. Tree.At(first + count - 1).Value, .. escaped], replaces: true);
            escaped = default;
        }

        for (int at = 0; at < escaped.Length; at += keys.JsonFlatBytesMax)
            WriteAt(reference, count++, PieceAt(escaped, at), replaces: false);
        WriteAt(reference, count, EntryOf(length), replaces: true);
    }

    private static JsonKind KindOf(ReadOnlySpan<byte> reference) => (JsonKind)reference[0];

    private static long NumberOf(ReadOnlySpan<byte> reference) => ReadNumber(reference[1..]);

    private static long ReadNumber(ReadOnlySpan<byte> bytes)
    {
        if (bytes[0] < LongNumber) return bytes[0];
        long number = 0;
        foreach (byte next in bytes.Slice(1, bytes[0] - LongNumber)) number = (number << 8) | next;
        return number;
    }

    private static void AppendNumber(ByteBuffer to, long number)
    {
        int bytes = number < LongNumber ? 0 : BitOperations.Log2((ulong)number) / 8 + 1;
        to.Append((byte)(bytes == 0 ? number : LongNumber + bytes));
        while (bytes-- > 0) to.Append((byte)(number >> (8 * bytes)));
    }

    private bool IsFlat(ReadOnlySpan<byte> text) => text.Length <= keys.JsonFlatBytesMax || JsonText.KindOf(text) < JsonKind.String;

    private ReadOnlySpan<byte> PieceAt(ReadOnlySpan<byte> text, int at) =>
        text.Slice(at, Math.Min(keys.JsonFlatBytesMax, text.Length - at));

    private ReadOnlySpan<byte> KeyOf(long value, long? entry = null)
    {
        _key.Clear();
        AppendNumber(_key, value);
        if (entry is { } number) AppendNumber(_key, number);
        return _key.Span;
    }

    private ReadOnlySpan<byte> NameKey(long value, ReadOnlySpan<byte> name)
    {
        KeyOf(value);
        _key.Append(name);
        return _key.Span;
    }

    private ReadOnlySpan<byte> EntryOf(long number)
    {
        _entry.Clear();
        AppendNumber(_entry, number);
        return _entry.Span;
    }

    private long AddName(long value, ReadOnlySpan<byte> name)
    {
        collection.Table.Add(NameKey(value, name), EntryOf(NextNumber));
        return NextNumber++;
    }

    private byte[] Refer(ReadOnlyMemory<byte> text, Queue<(long, ReadOnlyMemory<byte>)> waiting)
    {
        waiting.Enqueue((NextNumber, text));
        return [(byte)JsonText.KindOf(text.Span), .. EntryOf(NextNumber++)];
    }

    private void Spread(long number, ReadOnlyMemory<byte> value, Queue<(long, ReadOnlyMemory<byte>)> waiting)
    {
        var text = value.Span;
        var kind = JsonText.KindOf(text);
        keys.Spend(text.Length / 64);
        if (kind == JsonKind.String)
        {
            for (int at = 1; at < text.Length - 1; at += keys.JsonFlatBytesMax) Tree.Append(KeyOf(number, 0), PieceAt(text[..^1], at));
            Tree.Append(KeyOf(number, 0), EntryOf(JsonText.Unescape(text[1..^1]).Length));
            return;
        }

        for (var child = new JsonChildren(); child.MoveNext(text);)
        {
            long member = kind == JsonKind.Object ? AddName(number, text[child.Name]) : 0;
            var entry = text[child.Start..child.End];
            if (!IsFlat(text[child.Value])) entry = (byte[])[.. text[child.Start..child.ValueStart], .. Refer(value[child.Value], waiting)];
            Tree.Append(KeyOf(number, member), entry);
        }

        if (kind == JsonKind.Array) Tree.Append(KeyOf(number, 0), EntryOf(0));
    }
}
