using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// The fields of a stored document that a class neither writes nor reads, such as the members of its next version. A converter knows the
/// whole of its value, and extension data every field of its object.
/// Invariant: an unknown field goes only together with a member, a key or a whole list that the application has emptied.
/// </summary>
internal static class UnknownMembers
{
    /// <summary>What the class has written, with the unknown fields of the stored document. It changes neither of the two.</summary>
    public static BsonDocument Keep(StoredMember root, BsonDocument stored, BsonDocument written)
    {
        try
        {
            return Merge(root, stored, written, "").AsBsonDocument;
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            var id = stored[RawBson.IdName];
            throw new BucketException(e.Error, $"the document {id} cannot be replaced: {e.Message}", e) { DocumentId = id };
        }
    }

    /// <summary>Removes a field that no member has. The path passes through all elements and dictionary values on its way.</summary>
    /// <param name="place">Null below an unknown field.</param>
    /// <returns>Whether the value had that field.</returns>
    public static bool Remove(StoredMember? place, BsonValue value, string[] path)
    {
        var element = place?.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary ? place.Element : null;
        if (value is BsonArray items) return items.Count(item => Remove(element, item, path)) > 0;
        if (value is not BsonDocument fields || place?.Kind == JsonTypeInfoKind.None) return false;
        if (element is not null) return fields.Values.Count(entry => Remove(element, entry, path)) > 0;
        if (!fields.TryGetValue(path[0], out var inner)) return false;
        var member = place is null ? null : KnownFields.Of(place, fields).ReaderOf(path[0], fields);
        if (path.Length > 1) return Remove(member, inner, path[1..]);
        if (member is not null) throw BucketException.Invalid($"{place!.ValueType.Name} stores {path[0]}; first remove it from the class");
        fields.Remove(path[0]);
        return true;
    }

    private static BsonValue Merge(StoredMember place, BsonValue stored, BsonValue written, string path) =>
        (place.Kind, stored, written) switch
        {
            (JsonTypeInfoKind.Object, BsonDocument before, BsonDocument after) => MergeObject(place, before, after, path),
            (JsonTypeInfoKind.Enumerable, BsonArray before, BsonArray after) => MergeList(place.Element, before, after, path),
            (JsonTypeInfoKind.Dictionary, BsonDocument before, BsonDocument after) => new BsonDocument(after.Select(entry =>
                before.TryGetValue(entry.Name, out var old) ? new(entry.Name, Merge(place.Element, old, entry.Value, path)) : entry)),
            _ => written,
        };

    private static BsonDocument MergeObject(StoredMember place, BsonDocument stored, BsonDocument written, string path)
    {
        var known = KnownFields.Of(place, written);
        if (KnownFields.Of(place, stored) != known)
            return FirstIn(place, stored, path) is { } lost ? throw Loss(lost, "in an object whose class has changed") : written;

        var merged = new BsonDocument(written.Elements);
        foreach (var (name, value) in stored.Select(field => (field.Name, field.Value)))
        {
            // A subclass that the class does not list has loaded as the base class, which may write a name of its own.
            bool isMarker = name == MarkerOf(place);
            if (isMarker || (!known.Has(name) && !written.Contains(name))) merged[name] = value;
            else if (known.Member(name) is { } member && written.TryGetValue(name, out var own))
                merged[name] = Merge(member, value, own, Below(path, name));
        }

        foreach (var (member, other) in known.Spellings)
        {
            if (!FormerNames.StandsIn(stored, member, other) || !written.TryGetValue(member.Name, out var own)) continue;
            // The two spellings are one value, which takes a name that both classes can query. The store cannot tell whether a converter
            // reads the other field, so such a value goes under its own name.
            bool keepsName = FormerNames.KeepsOtherSpelling(member);
            merged[keepsName ? other : member.Name] = Merge(member, stored[other], own, Below(path, other));
            merged.Remove(keepsName ? member.Name : other);
        }

        return merged.ElementCount == written.ElementCount ? merged : WithChangesLast(known, stored, merged);
    }

    /// <summary>
    /// A newer class may load a known and an unknown field into one member, as after a rename. The later field wins there. So the members
    /// that the application has changed go last, those that only have their default go first, and all others keep their order.
    /// </summary>
    private static BsonDocument WithChangesLast(KnownFields known, BsonDocument stored, BsonDocument merged)
    {
        return new(merged.OrderBy(field => IsChanged(field) ? int.MaxValue : Math.Max(0, stored.IndexOfName(field.Name))));

        bool IsChanged(BsonElement field) => known.Member(field.Name) is { } member && (stored.TryGetValue(field.Name, out var before)
            ? before != field.Value
            : !field.Value.IsBsonNull && field.Value != member.Default());
    }

    /// <summary>Elements have no identity, so only a list that still begins with the stored elements can keep their fields.</summary>
    private static BsonArray MergeList(StoredMember element, BsonArray stored, BsonArray written, string path)
    {
        if (written.Count == 0 || FirstIn(element, stored.Values, path) is not { } unknown) return written;
        const string Where = "in the elements of a list that has changed";
        if (written.Count < stored.Count) throw Loss(unknown, Where);
        var merged = new BsonArray(written);
        foreach (var (position, before) in stored.Index())
        {
            merged[position] = Merge(element, before, written[position], path);
            bool isSame = !Contracts.Differences(before, merged[position]).Any() || element.TryReload(before) == written[position];
            if (!isSame) throw Loss(unknown, Where);
        }

        return merged;
    }

    private static string? FirstIn(StoredMember element, IEnumerable<BsonValue> values, string path) =>
        values.Select(value => FirstIn(element, value, path)).FirstOrDefault(found => found is not null);

    /// <summary>The path of an unknown field in a stored value; null if it has none.</summary>
    public static string? FirstIn(StoredMember place, BsonValue stored, string path)
    {
        switch (place.Kind, stored)
        {
            case (JsonTypeInfoKind.Enumerable, BsonArray items): return FirstIn(place.Element, items.Values, path);
            case (JsonTypeInfoKind.Dictionary, BsonDocument entries): return FirstIn(place.Element, entries.Values, path);
            case (JsonTypeInfoKind.Object, BsonDocument fields):
                var known = KnownFields.Of(place, fields);
                return fields.Select(field => known.ReaderOf(field.Name, fields) is { } member
                        ? FirstIn(member, field.Value, Below(path, field.Name))
                        : known.Has(field.Name) || IsStructural(place, field) ? null : Below(path, field.Name))
                    .FirstOrDefault(found => found is not null);
            default: return null;
        }
    }

    /// <summary>The id of a document, and the name of a listed subclass.</summary>
    private static bool IsStructural(StoredMember place, BsonElement field) => field.Name == MarkerOf(place)
        ? TypeMarker.In(place.Contract, place.ValueType)?.Values.Contains(field.Value) == true
        : place.IsDocument && field.Name == RawBson.IdName;

    private static string? MarkerOf(StoredMember place) => place.Contract.PolymorphismOptions?.TypeDiscriminatorPropertyName;

    private static string Below(string path, string name) => path == "" ? name : $"{path}.{name}";

    public static BucketException Loss(string path, string where) => BucketException.Invalid(
        $"it has {path}, which the class does not know and cannot keep {where}; "
        + $"use a class with that member, or an update, or call RemoveMemberAsync(\"{path}\")");
}
