using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// <see cref="UnknownMembers"/> stay under their member or key. So a replace is refused if a nested object that has some turns up in
/// another place, or if another object moves into its place. An object is recognised by the values that its class knows.
/// A copy that overwrites an object looks like an edit of that object, and passes.
/// </summary>
internal static class MovedObjects
{
    /// <param name="merged">The written document with the unknown members.</param>
    public static void Check(ObjectForm form, BsonDocument stored, BsonDocument written, BsonDocument merged)
    {
        if (UnknownMembers.FirstIn(form.Root, stored, "") is null) return;
        var before = ObjectsIn(form.Root, stored);
        if (!before.Values.Any(own => own.Unknown is not null) || TryReload(form, stored) is not { } reloaded) return;
        var (loaded, after, results) = (ObjectsIn(form.Root, reloaded), ObjectsIn(form.Root, written), ObjectsIn(form.Root, merged));
        var origins = before.Values.Where(own => loaded.ContainsKey(own.Address)).ToList();
        var departed = origins.Where(own => HasChanged(own.Address)).DistinctBy(own => own.Identity).ToLookup(AsLoaded);
        var withUnknown = origins.Where(own => own.Unknown is not null).ToLookup(AsLoaded);
        foreach (var arrival in after.Values.Where(own => HasChanged(own.Address)))
        {
            bool isNewPlace = !loaded.ContainsKey(arrival.Address) && !arrival.IsInList;
            var candidates = isNewPlace ? withUnknown[arrival.Identity] : departed[arrival.Identity];
            if (candidates.Select(origin => Misplaced(origin, arrival.Address)).FirstOrDefault(path => path is not null) is { } unknown)
                throw Refusal(stored[RawBson.IdName], unknown);
        }

        (Type, BsonDocument) AsLoaded(Nested origin) => loaded[origin.Address].Identity;

        bool HasChanged(string address) => loaded.GetValueOrDefault(address)?.Fields != after.GetValueOrDefault(address)?.Fields;

        // Nothing is misplaced if the new place has the same unknown members.
        string? Misplaced(Nested origin, string address) => origin.Unknown is null
            ? before.GetValueOrDefault(address)?.Unknown
            : Contracts.Differences(origin.Fields, results.GetValueOrDefault(address)?.Fields).Any() ? origin.Unknown : null;
    }

    private static BucketException Refusal(BsonValue id, string unknown)
    {
        string reason = UnknownMembers.Loss(unknown, "when an object moves to another member or key").Message;
        return new(BucketError.InvalidInput, $"the document {id} cannot be replaced: {reason}") { DocumentId = id };
    }

    /// <summary>Null if the document does not load. The application has then taken no object from it.</summary>
    private static BsonDocument? TryReload(ObjectForm form, BsonDocument stored)
    {
        try
        {
            return form.Serialize(form.Read(RawBson.Encode(stored)));
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            return null;
        }
    }

    /// <summary>The nested objects of a document, by their addresses.</summary>
    private static Dictionary<string, Nested> ObjectsIn(StoredMember root, BsonDocument document)
    {
        var found = new Dictionary<string, Nested>();
        Collect(root, document, address: "", path: "", isInList: false);
        return found;

        void Collect(StoredMember place, BsonValue value, string address, string path, bool isInList)
        {
            switch (place.Kind, value)
            {
                case (JsonTypeInfoKind.Enumerable, BsonArray items):
                    foreach (var (position, item) in items.Index()) Collect(place.Element, item, $"{address}\0{position}", path, true);
                    break;
                case (JsonTypeInfoKind.Dictionary, BsonDocument entries):
                    foreach (var entry in entries) Collect(place.Element, entry.Value, $"{address}\0{entry.Name}", path, isInList);
                    break;
                case (JsonTypeInfoKind.Object, BsonDocument fields):
                    var known = KnownFields.Of(place, fields);
                    if (address != "") found[address] = new(place, fields, address, path, isInList);
                    foreach (var field in fields)
                    {
                        if (known.ReaderOf(field.Name, fields) is not { } member) continue;
                        string below = path == "" ? field.Name : $"{path}.{field.Name}";
                        Collect(member, field.Value, $"{address}\0{member.Name}", below, isInList);
                    }

                    break;
            }
        }
    }

    /// <param name="Address">The members, keys and positions that lead to it.</param>
    /// <param name="Path">Only the members, as RemoveMemberAsync takes them.</param>
    private sealed record Nested(StoredMember Place, BsonDocument Fields, string Address, string Path, bool IsInList)
    {
        public (Type, BsonDocument) Identity => (KnownFields.Of(Place, Fields).Type, Fields);

        /// <summary>The path of one of its unknown members; null if it has none.</summary>
        public string? Unknown => UnknownMembers.FirstIn(Place, Fields, Path);
    }
}
