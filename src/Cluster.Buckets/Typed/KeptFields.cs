using System.Collections;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>
/// Gives a replacement the stored fields that its types lack, without having them (docs/formats/bucket-computation.md).
/// Invariant: no such field is lost while the replacement has an object of the same type that may be its owner, changed or moved.
/// </summary>
internal sealed class KeptFields(BsonDocument types)
{
    private const string AtTop = " top", InSet = " set", Root = "0" + AtTop;

    /// <summary>Bounds the search for the objects that have moved.</summary>
    private int _comparisonsLeft = 5_000_000;

    /// <summary>All types below a document. Only those that no loaded instance accounts for have their known names.</summary>
    public static BsonDocument Describe(ClassMap root)
    {
        var (types, numbers) = (new BsonDocument(), new Dictionary<Type, int>());
        KeyOf(root.Root, AtTop);
        return types;

        string KeyOf(StoredMember place, string role)
        {
            numbers.TryAdd(place.ValueType, numbers.Count);
            var (key, below, entry) = (numbers[place.ValueType] + role, role == AtTop ? "" : role, new BsonDocument());
            if (types.Contains(key)) return key;
            types[key] = entry;
            if (place.Contract.ElementType is { } element)
            {
                bool isSet = place.Kind == JsonTypeInfoKind.Enumerable && !place.ValueType.IsAssignableTo(typeof(IList))
                    && !typeof(List<>).MakeGenericType(element).IsAssignableTo(place.ValueType);
                entry["each"] = KeyOf(place.Element(), isSet ? InSet : below);
            }

            if (root.Contracts.MapOf(place.ValueType) is not { IsModel: true } map) return key;
            var (kinds, anyCase) = (place.Contract.PolymorphismOptions, root.Contracts.Writing.PropertyNameCaseInsensitive);
            (entry["type"], entry["anyCase"]) = (numbers[map.Type], anyCase);
            entry["marker"] = map.Marker?.Name ?? kinds?.TypeDiscriminatorPropertyName ?? "$type";
            if (map.IsClosed && (map.IsCopied || role != ""))
                entry["names"] = new BsonArray(role == AtTop ? map.KnownNames.Append(RawBson.IdName) : map.KnownNames);
            foreach (var kind in kinds?.DerivedTypes.Where(kind => kind.TypeDiscriminator is not null) ?? [])
                entry[$"as {kind.TypeDiscriminator}"] = KeyOf(root.Contracts.MapOf(kind.DerivedType).Root, role);
            foreach (var part in map.Parts)
                entry[In(entry, part.Name)] = entry[In(entry, part.OtherName ?? part.Name)] = KeyOf(part, below);
            return key;
        }
    }

    public void Add(BsonDocument target, BsonDocument stored)
    {
        if (!Add(target, stored, Root)) return;
        foreach (var old in Objects(stored, Root).Skip(1).GroupBy(part => part.Number).Where(old => old.Any(part => part.Unknown.Any())))
            CheckNoneIsLost([.. old], [.. Objects(target, Root).Skip(1).Where(part => part.Number == old.Key)]);
    }

    private static BsonValue? FieldOf(BsonDocument document, string name) => document.GetValue(name, null)
        ?? (name is [] ? null : document.GetValue(char.ToUpperInvariant(name[0]) + name[1..], null));

    /// <summary>Whether the two agree in the fields that both have.</summary>
    private static bool Agree(BsonValue target, BsonValue? stored) => (target, stored) switch
    {
        (BsonDocument a, BsonDocument b) => a.All(field => Agree(field.Value, FieldOf(b, field.Name))),
        (BsonArray a, BsonArray b) => a.Count == b.Count && a.Zip(b, Agree).All(agrees => agrees),
        _ => stored is null || target.CompareTo(stored) == 0,
    };

    private static bool HasAnyCase(BsonDocument type) => type.GetValue("anyCase", false) == true;

    private static string In(BsonDocument type, string name) => $"in {(HasAnyCase(type) ? name.ToUpperInvariant() : name)}";

    private static BsonValue? KeyIn(BsonDocument type, string name) => type.GetValue("each", null) ?? type.GetValue(In(type, name), null);

    private static string KindOf(BsonDocument document, BsonDocument type) => $"{document.GetValue($"{type.GetValue("marker", "")}", "")}";

    /// <summary>False if the two are not of one type.</summary>
    private bool Add(BsonValue target, BsonValue stored, BsonValue? key)
    {
        if (TypeOf(target, key) is not { } type) return false;
        if ((target, stored) is (BsonArray items, BsonArray old)) AddToElements(items, [.. old], type.GetValue("each", null));
        if ((target, stored) is not (BsonDocument fields, BsonDocument source)) return false;
        if (KindOf(source, type) is not "" and var kind && kind != KindOf(fields, type)) return false;
        foreach (var field in fields)
            if (FieldOf(source, field.Name) is { } value) Add(field.Value, value, KeyIn(type, field.Name));
        // A loaded instance that has moved here keeps its own fields alone.
        var part = new Part(fields, type, "");
        if (key == Root || (source.Names.Any(part.IsUnknown) && !part.Unknown.Any() && Agree(fields, source)))
            UnknownFields.Add(fields, source, part.IsUnknown);
        return true;
    }

    /// <summary>An element is known by its values, or by the unknown fields that its loaded instance has brought along.</summary>
    private void AddToElements(BsonArray items, List<BsonValue> old, BsonValue? key)
    {
        if (!old.Exists(source => Unknown(source).Any())) return;
        foreach (var (item, own) in items.Select(item => (item, Unknown(item).ToList())).OrderBy(pair => pair.Item2 is []))
            if (Take(old, was => own is [] ? Agree(item, was) : !own.Except(Unknown(was)).Any()) is { } found) Add(item, found, key);

        IEnumerable<BsonElement> Unknown(BsonValue value) => Objects(value, key).SelectMany(part => part.Unknown);
    }

    /// <summary>A changed or moved copy must keep its fields, and a new object must not get them. Nothing tells the two apart.</summary>
    private void CheckNoneIsLost(List<Part> old, List<Part> now)
    {
        var kept = now.SelectMany(part => part.Unknown).CountBy(field => field).ToDictionary();
        var lost = old.SelectMany(part => part.Unknown, (part, field) => (part.Place, Field: field))
            .FirstOrDefault(own => (kept[own.Field] = kept.GetValueOrDefault(own.Field) - 1) < 0);
        if (lost.Place is null) return;
        old.RemoveAll(part => part.Unknown.Any());
        if (now.All(part => part.Unknown.Any() || Take(old, was => Agree(part.Fields, was.Fields)) is not null)) return;
        throw BucketException.Invalid($"a changed or moved object from {lost.Place[1..]} would lose its field {lost.Field.Name}, "
            + "which its type lacks; change it with an update, or give the type [JsonExtensionData]");
    }

    private T? Take<T>(List<T> old, Predicate<T> matches) where T : class
    {
        int at = old.FindIndex(source => --_comparisonsLeft < 0
            ? throw BucketException.Invalid("too many elements have moved; set the list with an update")
            : matches(source));
        var found = old.ElementAtOrDefault(at);
        if (at >= 0) old.RemoveAt(at);
        return found;
    }

    /// <summary>The value itself comes first.</summary>
    private IEnumerable<Part> Objects(BsonValue value, BsonValue? key, string place = "") => (value, TypeOf(value, key)) switch
    {
        (BsonArray items, { } list) => items.SelectMany(item => Objects(item, list.GetValue("each", null), place)),
        (BsonDocument all, { } type) => all.Where(field => field.Value is BsonDocument or BsonArray)
            .SelectMany(field => Objects(field.Value, KeyIn(type, field.Name), $"{place}.{field.Name}")).Prepend(new(all, type, place)),
        _ => [],
    };

    private BsonDocument? TypeOf(BsonValue value, BsonValue? key) => (value, Entry(key)) switch
    {
        (BsonDocument fields, { } type) when !fields.Contains("$ref") => Entry(type.GetValue($"as {KindOf(fields, type)}", key)),
        (BsonArray, var list) => list,
        _ => null,
    };

    private BsonDocument? Entry(BsonValue? key) => key is BsonString name ? types.GetValue(name.Value, null) as BsonDocument : null;

    /// <summary>An object in a document, with its entry in the description.</summary>
    private sealed record Part(BsonDocument Fields, BsonDocument Type, string Place)
    {
        public BsonValue Number => Type.GetValue("type", BsonNull.Value);

        public IEnumerable<BsonElement> Unknown => Fields.Where(own => IsUnknown(own.Name));

        public bool IsUnknown(string name) => Type.GetValue("names", null) is BsonArray names && !names.Any(known =>
            name.Equals(known.ToString(), HasAnyCase(Type) ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal));
    }
}
