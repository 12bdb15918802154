using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;
using static Cluster.Buckets.Typed.MemberConditions;

namespace Cluster.Buckets.Typed;

/// <summary>
/// A value of another form than its class writes, such as a DateTime for a DateTimeOffset, would count as missing in a filter. Its
/// document does not load, so LINQ has no answer for it, and the query is refused.
/// </summary>
internal static class FormCheck
{
    /// <summary>A filter that matches everything, but fails unless each value on the path to a place has the form of its member.</summary>
    public static BsonDocument Of(StoredMember place)
    {
        // Elements of another subclass may have another member of that name.
        for (var outer = place; outer is not null; outer = outer.Parent ?? outer.List)
            if (outer is { Cast: not null, List: not null }) place = outer;
        var shape = Shapes.FormOf(place, inner: true);
        string path = place.Name;
        while ((place.Parent ?? place.List) is { IsDocument: false } owner)
        {
            shape = Shapes.FormOf(owner, owner.Kind == JsonTypeInfoKind.Object ? new BsonDocument(place.Name, shape) : shape);
            path = owner.Name == "" || path == "" ? owner.Name + path : $"{owner.Name}.{path}";
            place = owner;
        }

        if (place.IsDocument || !place.HasPlainName || shape == BsonBoolean.True) return Always(true);
        return new("$or", new BsonArray
        {
            Riders.Of(Riders.Shaped, new(place.Name, shape)),
            On(place.Name, new("$exists", false)),
            TypeCheck.Refusal($"a document has {path} in another form than the class; check the converters, or convert the stored values"),
        });
    }
}
