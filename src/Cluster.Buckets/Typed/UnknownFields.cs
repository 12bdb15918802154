using System.Collections;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>
/// The fields that the objects of one loaded document have no members for. Each belongs to the instance that was loaded from beside it.
/// Under Version1 they are only the public fields, which release 0.3.0 may have stored.
/// </summary>
/// <param name="isConversion">Nothing changes between loading and saving.</param>
internal sealed class UnknownFields(Contracts contracts, bool isConversion = false)
{
    /// <summary>By instance, and for a struct by its path from the instance around it.</summary>
    private readonly Dictionary<object, Dictionary<string, BsonDocument>> _sources = new(ReferenceEqualityComparer.Instance);

    private delegate void Visitor(object owner, string path, ClassMap map, BsonDocument document);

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

    public UnknownFields Collect(object loaded, BsonDocument stored)
    {
        Walk(loaded, stored, loaded, "", (owner, path, map, document) =>
        {
            // The write itself keeps the fields at the top, and nothing shows whether a struct is still the loaded one.
            if (contracts.Mapping.IsStrict && !isConversion && (owner == loaded || path != "")) return;
            if (document.Names.FirstOrDefault(name => IsKept(map, name)) is not { } unknown) return;
            if (contracts.Mapping.IsInDoubt)
            {
                throw BucketException.Invalid($"the file is from release 0.2.0, but has {map.Type.Name}'s public field {unknown}. "
                    + "Set BucketOptions.Mapping to Version2 to load and store public fields, or to Version1 to leave them out");
            }

            (_sources.GetValueOrDefault(owner) ?? (_sources[owner] = []))[path] = document;
        });
        return this;
    }

    public void Restore(object saved, BsonDocument written)
    {
        if (_sources.Count == 0) return;
        Walk(saved, written, saved, "", (owner, path, map, document) =>
        {
            if (_sources.GetValueOrDefault(owner)?.GetValueOrDefault(path) is { } source) Add(document, source, name => IsKept(map, name));
        });
    }

    private bool IsKept(ClassMap map, string name) =>
        map.IsClosed && !map.KnownNames.Contains(name) && (contracts.Mapping.IsStrict || map.FieldNames.Contains(name));

    private void Walk(object? value, BsonValue? stored, object owner, string path, Visitor visit)
    {
        switch (value, stored)
        {
            case (IDictionary entries, BsonDocument fields):
                foreach (DictionaryEntry entry in entries)
                    Walk(entry.Value, fields.GetValue($"{entry.Key}", null), owner, $"{path}.{entry.Key}", visit);
                break;
            case (IEnumerable items, BsonArray array) when isConversion || (items as IList)?.Count == array.Count:
                foreach (var (i, item) in items.Cast<object?>().Take(array.Count).Index())
                    if (array[i] is BsonDocument or BsonArray) Walk(item, array[i], owner, $"{path}.{i}", visit);
                break;
            case (not null, BsonDocument document)
                when !document.Contains("$ref") && contracts.MapOf(value.GetType()) is { IsModel: true } map:
                if (!map.Type.IsValueType) (owner, path) = (value, "");
                foreach (var member in map.Parts)
                    if (FieldOf(document, member) is { } part)
                        Walk(member.Property!.Get!(value), part, owner, $"{path}.{member.Name}", visit);
                visit(owner, path, map, document);
                break;
        }
    }

    private static BsonValue? FieldOf(BsonDocument document, StoredMember member) =>
        document.GetValue(member.Name, null) ?? document.GetValue(member.OtherName ?? member.Name, null)
        ?? document.LastOrDefault(field => member.IgnoresCase && field.Name.Equals(member.Name, StringComparison.OrdinalIgnoreCase)).Value;
}
