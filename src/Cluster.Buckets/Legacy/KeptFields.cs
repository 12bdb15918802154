using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <summary>Gives a replacement the stored fields that its types lack, without having them (docs/formats/bucket-computation.md).</summary>
internal sealed class KeptFields(BsonDocument places)
{
    public const string Root = "o";

    /// <summary>Bounds the search for the elements of an array that have moved.</summary>
    private int _comparisonsLeft = 5_000_000;

    public static void Describe(BsonDocument places, string place, ClassMap map, BsonDocument written)
    {
        string marker = map.Marker?.Name ?? map.Root.Contract.PolymorphismOptions?.TypeDiscriminatorPropertyName ?? "$type";
        bool anyCase = map.Contracts.Writing.PropertyNameCaseInsensitive;
        if (!places.Contains(place)) places[place] = new BsonDocument { ["marker"] = marker, ["anyCase"] = anyCase };
        places[place][$"of {written.GetValue(marker, "")}"] = new BsonArray(map.KnownNames);
    }

    public void Add(BsonValue target, BsonValue stored, string place = Root)
    {
        if ((target, stored) is (BsonArray items, BsonArray old)) AddToElements(items, [.. old], place);
        if ((target, stored) is not (BsonDocument fields, BsonDocument source)) return;
        if (KindOf(source, place) is not "" and var kind && kind != KindOf(fields, place)) return;
        foreach (var field in fields)
            if (FieldOf(source, field.Name) is { } part) Add(field.Value, part, $"{place}.{field.Name}");
        // A loaded instance that has moved here keeps its own fields alone.
        if (place != Root && fields.Names.Any(IsKept)) return;
        if (place != Root && source.Names.FirstOrDefault(IsKept) is { } lost && !Agree(fields, source)) throw Loss(place, lost);
        UnknownFields.Add(fields, source, IsKept);

        bool IsKept(string name) => IsUnknown(fields, name, place);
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

    /// <summary>An element is known by its values, or by the unknown fields that its loaded instance has brought along.</summary>
    private void AddToElements(BsonArray items, List<BsonValue> old, string place)
    {
        if (!old.Exists(source => Unknown(source, place).Any())) return;
        bool hasNew = false;
        foreach (var (item, own) in items.Select(item => (item, Unknown(item, place).ToList())).OrderBy(pair => pair.Item2 is []))
        {
            int at = old.FindIndex(source => --_comparisonsLeft < 0
                ? throw BucketException.Invalid($"too many elements of {place[2..]} have moved; set the list with an update")
                : own is [] ? Agree(item, source) : !own.Except(Unknown(source, place)).Any());
            hasNew |= at < 0 && own is [];
            if (at < 0) continue;
            Add(item, old[at], place);
            old.RemoveAt(at);
        }

        if (hasNew && old.SelectMany(source => Unknown(source, place)).FirstOrDefault().Name is { } lost) throw Loss(place, lost);
    }

    /// <summary>A changed copy must keep the field, and a new object must not get it.</summary>
    private static BucketException Loss(string place, string name) => BucketException.Invalid($"a changed object in {place[2..]} "
        + $"would lose its field {name}, which its type lacks; change it with an update, or give the type [JsonExtensionData]");

    private IEnumerable<BsonElement> Unknown(BsonValue value, string place) => value switch
    {
        BsonArray items => items.SelectMany(item => Unknown(item, place)),
        BsonDocument all => all.SelectMany(own => IsUnknown(all, own.Name, place) ? [own] : Unknown(own.Value, $"{place}.{own.Name}")),
        _ => [],
    };

    private bool IsUnknown(BsonDocument owner, string name, string place)
    {
        var comparison = Part(place, "anyCase") == true ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        return (place, name) is not (Root, RawBson.IdName) && Part(place, $"of {KindOf(owner, place)}") is BsonArray members
            && !members.Any(member => name.Equals(member.ToString(), comparison));
    }

    private string KindOf(BsonDocument document, string place) => $"{document.GetValue($"{Part(place, "marker")}", "")}";

    private BsonValue? Part(string place, string name) => (places.GetValue(place, null) as BsonDocument)?.GetValue(name, null);
}
