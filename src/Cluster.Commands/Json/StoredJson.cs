using Cluster.Commands.Collections;

namespace Cluster.Commands.Json;

/// <summary>
/// An open JSON document (docs/design/json.md). Its collection's state holds the root. It finds values, and reads only the pages on the
/// way to them. <see cref="JsonEditor"/> changes it.
/// </summary>
internal sealed class StoredJson
{
    private const int EntriesAtOnce = 256;

    /// <summary>Skipping that many bytes of text is a step of work.</summary>
    private const int BytesPerStep = 64;

    /// <param name="collection">If it is empty, the document is `null` until it gets a root.</param>
    public StoredJson(Keyspace keys, Collection collection)
    {
        Keys = keys;
        Collection = collection;
        var state = collection.IsEmpty ? "\u0004\0null"u8 : collection.State;
        int at = 0;
        Bytes = Varint.Read(state, ref at);
        Spread = new SpreadValues(keys, collection, Varint.Read(state, ref at));
        Root = new JsonPlace(null, state[at..].ToArray(), Version);
    }

    public Keyspace Keys { get; }

    public Collection Collection { get; }

    public SpreadValues Spread { get; }

    public JsonPlace Root { get; private set; }

    /// <summary>The length of its text.</summary>
    public long Bytes { get; private set; }

    /// <summary>Counts the changes since it was opened. Only <see cref="Refresh"/> takes a place of an earlier version.</summary>
    public int Version { get; private set; }

    /// <summary>Gives an empty collection its document.</summary>
    public static void Fill(Keyspace keys, Collection collection, ReadOnlyMemory<byte> text)
    {
        var document = new StoredJson(keys, collection);
        document.Save(document.Spread.Store(text), text.Length - document.Bytes);
    }

    /// <summary>The whole text, in a rented buffer.</summary>
    public static ReadOnlySpan<byte> TextOf(Keyspace keys, Collection collection)
    {
        var (document, text) = (new StoredJson(keys, collection), keys.RentBuffer());
        text.GetSpan((int)document.Bytes);
        document.AppendText(document.Root, text);
        return text.Span;
    }

    /// <summary>Ends each change.</summary>
    /// <param name="growth">Of the text, in bytes.</param>
    public void Save(ReadOnlyMemory<byte> root, long growth)
    {
        Bytes += growth;
        if (Bytes > JsonParser.BytesMax) throw new CommandLimitException(JsonParser.PastLimit);
        Root = new JsonPlace(null, root, ++Version);
        var state = Keys.Scratch;
        state.Clear();
        state.AppendVarint(Bytes);
        state.AppendVarint(Spread.NextNumber);
        state.Append(root.Span);
        Collection.State = state.Span;
    }

    /// <summary>What the same path leads to now. Null if that is nothing.</summary>
    public JsonPlace? Refresh(JsonPlace place)
    {
        if (place.Version == Version) return place;
        if (place.Parent is null) return Root;
        if (Refresh(place.Parent) is not { } parent) return null;
        return place.IsMember ? Member(parent, place.Name) : Element(parent, place.Index);
    }

    public void AppendText(JsonPlace place, ByteBuffer to) => Spread.AppendText(place.Stored.Span, to);

    public ReadOnlyMemory<byte> TextOf(JsonPlace place)
    {
        if (!place.IsSpread) return place.Stored;
        var text = new ByteBuffer();
        AppendText(place, text);
        return text.Memory;
    }

    /// <summary>The members of an object, the elements of an array, or the bytes of a string.</summary>
    public long LengthOf(JsonPlace place)
    {
        var stored = place.Stored.Span;
        if (place.Kind == JsonKind.String) return place.IsSpread ? Spread.LengthOfString(stored) : JsonText.Unescape(stored[1..^1]).Length;
        if (place.IsSpread) return Spread.RangeOf(stored).Count;
        Keys.Spend(1 + stored.Length / BytesPerStep);
        int count = 0;
        for (var child = new JsonChildren(); child.MoveNext(stored);) count++;
        return count;
    }

    /// <summary>Null if the value is no object, or has no such member.</summary>
    /// <param name="name">As it stands between its quotes.</param>
    public JsonPlace? Member(JsonPlace place, ReadOnlyMemory<byte> name)
    {
        if (place.Kind != JsonKind.Object) return null;
        var stored = place.Stored.Span;
        if (place.IsSpread) return Spread.TryFindMember(stored, name.Span, out var member) ? PlaceOf(place, member, 0) : null;
        Keys.Spend(1 + stored.Length / BytesPerStep);
        for (var child = new JsonChildren(); child.MoveNext(stored);)
            if (stored[child.Name].SequenceEqual(name.Span)) return PlaceOf(place, child, 0);
        return null;
    }

    /// <summary>Null if the value is no array, or has no such element. A negative index counts from the end.</summary>
    public JsonPlace? Element(JsonPlace place, long index)
    {
        if (place.Kind != JsonKind.Array) return null;
        if (index < 0) index += LengthOf(place);
        return index < 0 ? null : Children(place, index, count: 1).FirstOrDefault();
    }

    /// <summary>Members or elements in their order; nothing for another value. The document must not change meanwhile.</summary>
    public IEnumerable<JsonPlace> Children(JsonPlace place, long from = 0, long count = long.MaxValue) =>
        place.Kind < JsonKind.Array ? [] : place.IsSpread ? SpreadChildren(place, from, count) : FlatChildren(place, from, count);

    private IEnumerable<JsonPlace> FlatChildren(JsonPlace place, long from, long count)
    {
        Keys.Spend(1 + place.Stored.Length / BytesPerStep);
        var child = new JsonChildren();
        for (long index = 0; index - from < count && child.MoveNext(place.Stored.Span); index++)
            if (index >= from) yield return PlaceOf(place, child, index);
    }

    private IEnumerable<JsonPlace> SpreadChildren(JsonPlace place, long from, long count)
    {
        var (first, all) = Spread.RangeOf(place.Stored.Span);
        List<JsonPlace> some = [];
        for (long left = Math.Min(count, all - from); left > 0; left -= some.Count)
        {
            some.Clear();
            foreach (var entry in Collection.Tree.Read(first + from, Math.Min(left, EntriesAtOnce)))
                some.Add(PlaceOf(place, entry, from++));
            foreach (var child in some) yield return child;
        }
    }

    private JsonPlace PlaceOf(JsonPlace parent, JsonChildren child, long index)
    {
        Keys.Spend();
        return new JsonPlace(parent, parent.Stored[child.Value], Version)
        {
            Name = parent.Stored[child.Name], Index = index, Offset = parent.Offset + child.ValueStart,
        };
    }

    private JsonPlace PlaceOf(JsonPlace parent, Entry entry, long index)
    {
        ReadOnlyMemory<byte> bytes = entry.Value.ToArray();
        Keys.Spend(1 + bytes.Length / 256);
        if (parent.Kind == JsonKind.Array) return new JsonPlace(parent, bytes, Version) { Index = index };
        int start = SpreadValues.ValueStartOf(bytes.Span);
        long number = SpreadValues.MemberNumberOf(entry.Key);
        return new JsonPlace(parent, bytes[start..], Version) { Name = bytes[1..(start - 2)], Index = number };
    }
}
