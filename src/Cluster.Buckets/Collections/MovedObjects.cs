using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// <see cref="UnknownMembers"/> stay under their member or key. So a replace is refused if a nested object may have moved to a place with
/// other unknown members. An object is recognised by the values that its class knows.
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
        if ((InCopy() ?? InPossibleMove()) is { } unknown) throw Refusal(stored[RawBson.IdName], unknown);

        string? InCopy()
        {
            var withUnknown = origins.Where(own => own.Unknown is not null).ToLookup(own => loaded[own.Address].Identity);
            var lacking =
                from copy in after.Values
                where !loaded.ContainsKey(copy.Address) && !copy.IsInList
                from origin in withUnknown[copy.Identity]
                where Contracts.Differences(origin.Fields, results.GetValueOrDefault(copy.Address)?.Fields).Any()
                select origin.Unknown;
            return lacking.FirstOrDefault();
        }

        // Any of these objects may have taken the place of any other. That is harmless if their unknown members are equal.
        string? InPossibleMove()
        {
            var changed = loaded.Values.Concat(after.Values)
                .Where(own => loaded.GetValueOrDefault(own.Address)?.Fields != after.GetValueOrDefault(own.Address)?.Fields);
            foreach (var kind in changed.GroupBy(own => own.Identity.Type))
            {
                string[] removed = [.. kind.Select(own => own.Address).Where(address => !after.ContainsKey(address))];
                string[] added = [.. kind.Select(own => own.Address).Where(address => !loaded.ContainsKey(address))];
                var places = SharingValues(kind).Union(removed is [] || added is [] ? [] : [.. removed, .. added]).ToList();
                if (!places.Exists(after.ContainsKey) || places.Select(UnknownAt).Distinct().Count() == 1) continue;
                return places.Select(address => before.GetValueOrDefault(address)?.Unknown).First(path => path is not null);
            }

            return null;
        }

        BsonValue UnknownAt(string address) => before.TryGetValue(address, out var own) && own.Unknown is not null
            ? Without(own.Fields, loaded.GetValueOrDefault(address)?.Fields)
            : BsonNull.Value;
    }

    /// <summary>The addresses that have a value in common with another, except those that keep a value which no other has.</summary>
    /// <param name="changed">The changed objects of one class, as they were and as they are.</param>
    private static IEnumerable<string> SharingValues(IEnumerable<Nested> changed)
    {
        var holders = (from own in changed from value in own.Fields group own.Address by value).Select(own => own.ToList()).ToList();
        var stayed = holders.Where(own => own is [var first, var second] && first == second).Select(own => own[0]);
        return holders.Where(own => own.Exists(address => address != own[0])).SelectMany(own => own).Except(stayed);
    }

    /// <summary>What a stored value has beyond the fields of its loaded form.</summary>
    private static BsonValue Without(BsonValue stored, BsonValue? loaded) => (stored, loaded) switch
    {
        (BsonDocument fields, BsonDocument known) => new BsonDocument(
            fields.Select(field => new BsonElement(field.Name, Without(field.Value, known.GetValue(field.Name, null))))),
        (BsonArray items, BsonArray known) => new BsonArray(items.Zip(known, Without)),
        _ => loaded is null ? stored : BsonUndefined.Value,
    };

    private static BucketException Refusal(BsonValue id, string unknown)
    {
        const string Where = "when an object moves to another member or key, or may have because several of its class have changed";
        string reason = UnknownMembers.Loss(unknown, Where).Message;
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
        public (Type Type, BsonDocument Fields) Identity => (KnownFields.Of(Place, Fields).Type, Fields);

        /// <summary>The path of one of its unknown members; null if it has none.</summary>
        public string? Unknown => UnknownMembers.FirstIn(Place, Fields, Path);
    }
}
