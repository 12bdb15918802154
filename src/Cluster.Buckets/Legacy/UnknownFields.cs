using System.Collections;
using System.Runtime.CompilerServices;
using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <summary>
/// The fields that loaded objects have no members for. Each belongs to the instance that was loaded from beside it.
/// Under Version1 they are only the public fields, which release 0.3.0 may have stored.
/// </summary>
/// <param name="isConversion">Nothing changes between loading and saving.</param>
internal sealed class UnknownFields(Contracts contracts, bool isConversion = false)
{
    /// <summary>By instance, and for a struct by its path from the instance around it.</summary>
    private readonly ConditionalWeakTable<object, Dictionary<string, BsonDocument>> _sources = [];
    private volatile bool _hasAny;

    private delegate void Visitor(Spot spot, ClassMap map, BsonDocument document);

    /// <summary>Adds stored fields, and then has the stored order.</summary>
    public static void Add(BsonDocument target, BsonDocument stored, Func<string, bool> isKept)
    {
        if (!stored.Names.Any(isKept)) return;
        var merged = new BsonDocument(
            from field in stored
            where target.Contains(field.Name) || isKept(field.Name)
            select new BsonElement(field.Name, target.GetValue(field.Name, null) ?? field.Value.DeepClone())).Merge(target);
        target.Clear();
        target.AddRange(merged);
    }

    /// <summary>Describes for <see cref="KeptFields"/> the objects that no loaded instance accounts for. Null if there are none.</summary>
    public static BsonDocument? Describe(ClassMap root, object saved, BsonDocument written, bool isLoaded)
    {
        if (!isLoaded && !(root.IsCopied && root.WasLoaded)) return null;
        var places = new BsonDocument();
        new UnknownFields(root.Contracts, isConversion: true).Walk(saved, written, new(saved), (spot, map, document) =>
        {
            if (map.IsClosed && (map.IsCopied || spot.IsInSet || spot.Place == KeptFields.Root))
                KeptFields.Describe(places, spot.Place, map, document);
        });
        return places;
    }

    public UnknownFields Collect(object loaded, BsonDocument stored)
    {
        Walk(loaded, stored, new(loaded), (spot, map, document) =>
        {
            var (owner, path, _, _) = spot;
            // The write itself keeps the fields at the top, and nothing shows whether a struct is still the loaded one.
            if (contracts.Mapping.IsStrict && !isConversion && (owner == loaded || path != "")) return;
            if (document.Names.FirstOrDefault(name => IsKept(map, name)) is not { } unknown) return;
            if (contracts.Mapping.IsUnsettled) throw Mapping.Doubt(map.Type, unknown);
            (_sources.GetOrCreateValue(owner)[path], _hasAny) = (document, true);
        });
        return this;
    }

    public void Restore(object saved, BsonDocument written)
    {
        if (!_hasAny) return;
        Walk(saved, written, new(saved), (spot, map, document) =>
        {
            if (_sources.TryGetValue(spot.Owner, out var own) && own.TryGetValue(spot.Path, out var source))
                Add(document, source, name => IsKept(map, name));
        });
    }

    private bool IsKept(ClassMap map, string name) =>
        map.IsClosed && !map.KnownNames.Contains(name) && (contracts.Mapping.IsStrict || map.FieldNames.Contains(name));

    private void Walk(object? value, BsonValue? stored, Spot spot, Visitor visit)
    {
        switch (value, stored)
        {
            case (IDictionary entries, BsonDocument fields):
                foreach (DictionaryEntry entry in entries)
                    Walk(entry.Value, fields.GetValue($"{entry.Key}", null), spot.Enter($"{entry.Key}"), visit);
                break;
            case (IEnumerable items, BsonArray array) when isConversion || (items as IList)?.Count == array.Count:
                spot.IsInSet |= items is not IList;
                foreach (var (i, item) in items.Cast<object?>().Take(array.Count).Index())
                    if (array[i] is BsonDocument or BsonArray) Walk(item, array[i], spot with { Path = $"{spot.Path}.{i}" }, visit);
                break;
            case (not null, BsonDocument document)
                when !document.Contains("$ref") && contracts.MapOf(value.GetType()) is { IsModel: true } map:
                if (!map.Type.IsValueType) (spot.Owner, spot.Path) = (value, "");
                foreach (var member in map.Parts)
                    if (FieldOf(document, member) is { } part)
                        Walk(member.Property!.Get!(value), part, spot.Enter(member.Name), visit);
                visit(spot, map, document);
                break;
        }
    }

    private static BsonValue? FieldOf(BsonDocument document, StoredMember member) =>
        document.GetValue(member.Name, null) ?? document.GetValue(member.OtherName ?? member.Name, null)
        ?? document.LastOrDefault(field => member.IgnoresCase && field.Name.Equals(member.Name, StringComparison.OrdinalIgnoreCase)).Value;

    /// <param name="Path">From the instance around it.</param>
    /// <param name="Place">From the document, without positions.</param>
    private record struct Spot(object Owner, string Path = "", string Place = KeptFields.Root, bool IsInSet = false)
    {
        public readonly Spot Enter(string name) => this with { Path = $"{Path}.{name}", Place = $"{Place}.{name}" };
    }
}
