using System.Runtime.InteropServices;
using System.Text;
using MongoDB.Bson;

namespace Cluster.Buckets.Documents;

/// <summary>
/// How many values of each form the fields of an index have (docs/formats/bucket.md#forms). A value of another form than its class loads
/// lies outside the ranges that a query reads, or looks like a missing one. The counts show such values without a read of any document.
/// A form is the steps from the document to a value, and the kind of that value. It is immutable.
/// </summary>
internal sealed class FormCounts
{
    public static readonly FormCounts None = new([]);

    /// <summary>The digits of a form. Those from <see cref="FirstKind"/> on are positions in <see cref="Samples"/>.</summary>
    private const int IntoField = 1, IntoElement = 2, IntoPosition = 3, Respelled = 4, FirstKind = 5;

    private const int Base = 32;

    /// <summary>A form with this value has no room for further steps.</summary>
    private const long Deepest = long.MaxValue / (Base * Base);

    private static readonly string Time = StoredTime.TextOf(DateTime.UnixEpoch);

    /// <summary>One value of each <see cref="Kind"/>. A check of forms gives the same answer for all values of a kind.</summary>
    private static readonly BsonValue[] Samples =
    [
        BsonMinKey.Value, BsonNull.Value, 0, false, new BsonBinaryData([]), ObjectId.Empty, new BsonArray(), new BsonDocument(),
        new BsonDocument(StoredTime.Clock, Time), new BsonDocument { [StoredTime.Instant] = Time, [StoredTime.Zone] = "Z" },
        "text", "a", "1", "10", "2000-01-01", "00:00:00",
    ];

    private readonly Entry[] _entries;

    private FormCounts(Entry[] entries) => _entries = entries;

    private enum Kind
    {
        Other, Null, Number, Boolean, Binary, ObjectId, Array, Object, Clock, Instant, Text, Letter, Digit, Digits, Day, Hour,
    }

    public ReadOnlySpan<byte> Bytes => MemoryMarshal.AsBytes(_entries.AsSpan());

    public static FormCounts Read(ReadOnlySpan<byte> bytes) => new(MemoryMarshal.Cast<byte, Entry>(bytes).ToArray());

    /// <summary>Reads all documents.</summary>
    public static FormCounts Of(StoredIndex index, IPageReader pages, Catalog catalog, CancellationToken cancellation)
    {
        var counts = None;
        using var documents = new TreeCursor(pages, catalog.DocumentRoot);
        for (bool more = documents.Seek([]); more; more = documents.Move(1))
        {
            cancellation.ThrowIfCancellationRequested();
            counts = counts.After(index.Fields, [], index.ViewOf(documents.Value));
        }

        return counts;
    }

    /// <summary>The counts after a write. An empty span stands for no document.</summary>
    public FormCounts After(OrderedField[] fields, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        var entries = new List<Entry>(_entries);
        for (int column = 0; column < fields.Length; column++)
        {
            var path = fields[column].Path.Utf8;
            if (!before.IsEmpty) Count(entries, new(column, Form: 0, Count: -1), RawValue.Document(before), path);
            if (!after.IsEmpty) Count(entries, new(column, Form: 0, Count: 1), RawValue.Document(after), path);
        }

        return new([.. entries]);
    }

    /// <summary>Whether no value that the index has counted would fail that check.</summary>
    public bool Pass(OrderedField[] fields, ShapeFilter check) => Array.TrueForAll(_entries, entry =>
        fields[entry.Column].Path.Names is var names && (names[0] != check.Path.Text
            || (SampleOf(entry.Form, names) is BsonDocument sample && (sample.ElementCount == 0 || check.Matches(sample)))));

    /// <param name="change">With the steps that have led to the value.</param>
    private static void Count(List<Entry> entries, Entry change, RawValue value, ReadOnlySpan<byte> path)
    {
        int dot = path.IndexOf((byte)'.');
        var name = dot < 0 ? path : path[..dot];
        var rest = dot < 0 ? [] : path[(dot + 1)..];
        var kind = KindOf(value);
        bool mayEnter = change.Form < Deepest;
        if (mayEnter && kind == Kind.Array && value.GetEnumerator().MoveNext())
        {
            bool isPosition = !name.IsEmpty && !name.ContainsAnyExceptInRange((byte)'0', (byte)'9');
            var inner = change.Then(isPosition ? IntoPosition : IntoElement);
            foreach (var element in value) Count(entries, inner, element, isPosition ? rest : path);
        }
        else if (mayEnter && kind == Kind.Object && !name.IsEmpty && value.Field(name) is { Exists: true } field)
        {
            Count(entries, change.Then(IntoField), field, rest);
        }
        else
        {
            Add(entries, change.Then(kind == Kind.Object && HasInUpperCase(value, name) ? Respelled : FirstKind + (int)kind));
        }
    }

    /// <summary>Keeps the entries in order, so that equal counts have equal bytes.</summary>
    private static void Add(List<Entry> entries, Entry change)
    {
        int at = 0;
        while (at < entries.Count && (entries[at].Column, entries[at].Form).CompareTo((change.Column, change.Form)) < 0) at++;
        if (at == entries.Count || (entries[at].Column, entries[at].Form) != (change.Column, change.Form)) entries.Insert(at, change);
        else if (entries[at].Count + change.Count == 0) entries.RemoveAt(at);
        else entries[at] = change with { Count = entries[at].Count + change.Count };
    }

    /// <summary>Whether an object that lacks mail has Mail.</summary>
    private static bool HasInUpperCase(RawValue owner, ReadOnlySpan<byte> name)
    {
        if (name is not [>= (byte)'a' and <= (byte)'z', ..]) return false;
        foreach (var field in owner)
            if (field.Name is [>= (byte)'A' and <= (byte)'Z', ..] && Ascii.EqualsIgnoreCase(field.Name, name)) return true;
        return false;
    }

    private static Kind KindOf(RawValue value) => value.Type switch
    {
        BsonType.Null => Kind.Null,
        BsonType.Int32 or BsonType.Int64 or BsonType.Double or BsonType.Decimal128 => Kind.Number,
        BsonType.Boolean => Kind.Boolean,
        BsonType.Binary => Kind.Binary,
        BsonType.ObjectId => Kind.ObjectId,
        BsonType.Array => Kind.Array,
        BsonType.Document when CompiledShape.IsTime(value, "time"u8) => Kind.Clock,
        BsonType.Document => CompiledShape.IsTime(value, "utc"u8) ? Kind.Instant : Kind.Object,
        BsonType.String => KindOf(value.Text),
        _ => Kind.Other,
    };

    private static Kind KindOf(ReadOnlySpan<byte> text) => text switch
    {
        [>= (byte)'0' and <= (byte)'9'] => Kind.Digit,
        [_] or [>= 0xC0 and < 0xE0, _] or [>= 0xE0, _, _] => Kind.Letter,
        [_, _, _, _, (byte)'-', _, _, (byte)'-', _, _] => Kind.Day,
        [_, _, (byte)':', _, _, (byte)':', _, _, ..] => Kind.Hour,
        [_, _, ..] when !text.TrimStart((byte)'-').ContainsAnyExceptInRange((byte)'0', (byte)'9') => Kind.Digits,
        _ => Kind.Text,
    };

    /// <summary>A document with one value of that form. Null if a field on its path has another spelling.</summary>
    private static BsonValue? SampleOf(long form, string[] names)
    {
        var steps = new List<int>();
        for (long rest = form / Base; rest > 0; rest /= Base) steps.Add((int)(rest % Base));
        if (form % Base == Respelled) return null;
        var sample = Samples[(form % Base) - FirstKind];
        int depth = steps.Count(step => step != IntoElement);
        foreach (int step in steps)
        {
            if (step != IntoElement) depth--;
            sample = step == IntoField ? new BsonDocument(names[depth], sample) : new BsonArray { sample };
        }

        return sample;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct Entry(int Column, long Form, long Count)
    {
        public Entry Then(int digit) => this with { Form = (Form * Base) + digit };
    }
}
