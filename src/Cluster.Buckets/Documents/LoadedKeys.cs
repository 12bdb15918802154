using System.Globalization;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Documents;

/// <summary>
/// Makes a unique index hold for the objects that its documents load as (docs/formats/bucket.md). The index has null for a field that an
/// older document lacks, and the number of an enum that is now stored as a name. Its rules say what those load as.
/// Invariant: no write gives a document a loaded key that it did not have and another has. Documents may share one from before the rules.
/// </summary>
internal sealed class LoadedKeys
{
    /// <summary>The argument of the command index that has the rules, by the path of each field.</summary>
    public const string Argument = "loads";

    /// <summary>The argument of any write that has rules for <see cref="Complete"/>, by collection.</summary>
    public const string Added = "addLoads";

    /// <summary>What a rule may have: the field that stands in for a missing one, or else its value; the numbers of texts.</summary>
    public const string Former = "former", Default = "default", Names = "names";

    /// <summary>The part of a rule with the <see cref="Shapes">shape</see> that a former field must fit.</summary>
    public const string Shape = "shape";

    private readonly StoredIndex _index;
    private readonly KeyRows _rows;
    private readonly (string[] Path, BsonDocument Rule)[] _rules;
    private readonly bool _hasNames;

    /// <summary>For each column: the loaded keys that a document may have although its entry has null. Null stands for any.</summary>
    private readonly List<byte[]>?[] _behindNull;

    /// <summary>The stored keys of each loaded number that the last document has in a field with names.</summary>
    private readonly List<(int Column, byte[] Loaded, byte[] Stored)> _texts = [];

    public LoadedKeys(StoredIndex index, BsonDocument rules)
    {
        _index = index;
        _rows = new KeyRows(index, index.Fields.Index());
        _rules = [.. rules.Select(rule => (Path: rule.Name.Split('.'), rule.Value.AsBsonDocument)).OrderBy(rule => rule.Path.Length)];
        _hasNames = Array.Exists(_rules, own => own.Rule.Contains(Names));
        _behindNull = Array.ConvertAll(index.Fields, BehindNull);
    }

    /// <summary>Checks a client's rules. A part that is null removes the stored one, and one that they do not name stays.</summary>
    public static byte[]? Merge(byte[]? stored, BsonDocument? given)
    {
        if (given is not { ElementCount: > 0 }) return stored;
        var rules = stored is null ? [] : RawBson.Decode(stored);
        foreach (var element in given)
        {
            if (element.Value is not BsonDocument rule || !rule.All(IsValid))
                throw BucketException.Invalid($"the rule for {element.Name} takes {Former}, {Shape}, {Default} and {Names}");
            string path = FieldPath.Parse(element.Name).Text;
            var parts = rules.GetValue(path, new BsonDocument()).AsBsonDocument.Merge(rule, overwriteExistingElements: true);
            var kept = new BsonDocument(parts.Where(part => !part.Value.IsBsonNull));
            if (kept.ElementCount > 0) rules[path] = kept;
            else rules.Remove(path);
        }

        if (rules.ElementCount == 0) return null;
        byte[] merged = RawBson.Encode(rules);
        RawBson.Validate(merged);
        return merged;

        static bool IsValid(BsonElement part) => part is { Name: Default } or { Name: Former, Value: BsonString }
            or { Name: Shape } or { Name: Names, Value: BsonNull }
            || (part is { Name: Names, Value: BsonDocument names } && names.Values.All(number => number is BsonInt32 or BsonInt64));
    }

    /// <summary>The rules of an index, with the given parts and names that concern its fields and that it lacks.</summary>
    public static byte[]? Complete(StoredIndex index, BsonDocument given)
    {
        var stored = index.LoadRules is null ? [] : RawBson.Decode(index.LoadRules);
        var completed = new BsonDocument();
        foreach (var element in given)
        {
            if (!Array.Exists(index.Fields, field => field.Path.Names.AsSpan().StartsWith(element.Name.Split('.')))) continue;
            var parts = JsonInput.AsDocument(element.Value, $"the rule for {element.Name}");
            var rule = stored.GetValue(element.Name, new BsonDocument()).AsBsonDocument;
            if (rule.GetValue(Names, null) is BsonDocument known && parts.GetValue(Names, null) is BsonDocument more) known.Merge(more);
            completed[element.Name] = rule.Merge(parts);
        }

        return Merge(index.LoadRules, completed);
    }

    /// <summary>Whether another document loads with a key that this one gets. The index has the entries of all documents.</summary>
    /// <param name="load">Gives the view of another record, or null if that may share the key.</param>
    public bool IsDuplicate(IPageReader pages, long record, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after, Func<long, byte[]?> load)
    {
        // A class that has none of the members could not write a second document otherwise.
        if (RowsOf(after, withDefaults: false).TrueForAll(row => row.All(key => OrderedField.IsNull(key!)))) return false;
        var old = before.IsEmpty ? [] : RowsOf(before);
        var added = RowsOf(after).FindAll(row => !row.Any(key => OrderedField.IsNull(key!)) && !Has(old, row));
        using var entries = new TreeCursor(pages, _index.Root);
        foreach (var (row, keys) in added.ConvertAll(row => (row, StoredKeysOf(row))))
        {
            foreach (byte[] key in keys)
            {
                for (bool more = entries.Seek(key); more && entries.Key.StartsWith(key); more = entries.Move(1))
                {
                    long other = _index.RecordAt(entries);
                    if (other != record && load(other) is { } view && Has(RowsOf(view), row)) return true;
                }
            }
        }

        return false;
    }

    private static bool Has(List<byte[]?[]> rows, byte[]?[] row) =>
        rows.Exists(other => other.Zip(row).All(pair => pair.First.AsSpan().SequenceEqual(pair.Second)));

    private static byte[] KeyOf(BsonValue value, OrderedField field) => KeyBuffer.Copy(KeyBuffer.Encode(value), field.IsDescending);

    private static BsonValue? FormerIn(BsonDocument owner, BsonDocument rule) =>
        rule.TryGetValue(Former, out var former) && owner.TryGetValue(former.AsString, out var value)
        && Shapes.Fits(value, rule.GetValue(Shape, true))
            ? value
            : null;

    /// <summary>The objects that have, or lack, the last field of a path.</summary>
    private static IEnumerable<BsonDocument> OwnersIn(BsonValue? value, string[] path) => value switch
    {
        BsonArray items => items.SelectMany(item => OwnersIn(item, path)),
        BsonDocument owner => path is [_] ? [owner] : OwnersIn(owner.GetValue(path[0], null), path[1..]),
        _ => [],
    };

    private List<byte[]>? BehindNull(OrderedField field)
    {
        var keys = new List<byte[]>();
        foreach (var (path, rule) in _rules.Where(own => field.Path.Names.AsSpan().StartsWith(own.Path)))
        {
            if (rule.Contains(Former)) return null;
            if (!rule.TryGetValue(Default, out var value)) continue;
            var document = path.Reverse().Aggregate(value.DeepClone(), (inner, name) => new BsonDocument(name, inner)).AsBsonDocument;
            var own = new List<byte[]>();
            field.GetKeys(RawValue.Document(RawBson.Encode(AsLoaded(document, withDefaults: true))), own);
            StoredIndex.ShortenPresent(own);
            keys.AddRange(own);
        }

        return keys;
    }

    private List<byte[]?[]> RowsOf(ReadOnlySpan<byte> document, bool withDefaults = true)
    {
        var traits = IndexTraits.None;
        var rows = _rows.Of(RawValue.Document(document), ref traits);
        if (!_hasNames && !rows.Exists(row => row.Any(key => OrderedField.IsMissing(key!)))) return rows;
        return _rows.Of(RawValue.Document(RawBson.Encode(AsLoaded(RawBson.Decode(document.ToArray()), withDefaults))), ref traits);
    }

    private BsonDocument AsLoaded(BsonDocument document, bool withDefaults)
    {
        _texts.Clear();
        foreach (var (path, rule) in _rules)
        {
            foreach (var owner in OwnersIn(document, path))
            {
                var value = owner.GetValue(path[^1], null)
                    ?? FormerIn(owner, rule)
                    ?? (withDefaults ? rule.GetValue(Default, null)?.DeepClone() : null);
                if (value is null) continue;
                owner[path[^1]] = rule.TryGetValue(Names, out var names) ? AsNumber(value, path, names.AsBsonDocument) : value;
            }
        }

        return document;
    }

    private BsonValue AsNumber(BsonValue value, string[] path, BsonDocument names)
    {
        if (value is BsonArray items) return new BsonArray(items.Select(item => AsNumber(item, path, names)));
        if (value is BsonString text)
        {
            bool isDigits = long.TryParse(text.Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long whole);
            value = names.GetValue(text.Value, isDigits && text.Value == Digits(whole) ? whole : value);
        }

        int column = Array.FindIndex(_index.Fields, field => field.Path.Names.SequenceEqual(path));
        if (value is not (BsonInt32 or BsonInt64) || column < 0) return value;
        long number = value.ToInt64();
        foreach (string form in names.Where(name => name.Value.ToInt64() == number).Select(name => name.Name).Append(Digits(number)))
            _texts.Add((column, KeyOf(value, _index.Fields[column]), KeyOf(form, _index.Fields[column])));
        return value;

        static string Digits(long number) => number.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>The keys of all entries whose documents may load with that row.</summary>
    private List<byte[]> StoredKeysOf(byte[]?[] row)
    {
        List<byte[]?[]> rows = [[]];
        foreach (var (column, key) in row.Index())
        {
            var texts = _texts.Where(text => text.Column == column && text.Loaded.SequenceEqual(key));
            List<byte[]> forms = [key!, .. texts.Select(text => text.Stored)];
            bool mayBeNull = _behindNull[column] is not { } defaults || defaults.Exists(own => own.SequenceEqual(key));
            if (mayBeNull) forms.Add(KeyOf(BsonNull.Value, _index.Fields[column]));
            rows = [.. from start in rows from form in forms select (byte[]?[])[.. start, form]];
        }

        return rows.ConvertAll(StoredIndex.KeyOf);
    }
}
