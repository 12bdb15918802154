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
    /// <param name="checksSpelling">It also fails on Mail in place of mail, which loads but would count as missing too.</param>
    public static BsonDocument Of(StoredMember place, bool checksSpelling)
    {
        // Elements of another subclass may have another member of that name.
        for (var outer = place; outer is not null; outer = outer.Parent ?? outer.List)
            if (outer is { Cast: not null, List: not null }) place = outer;
        var shape = Shapes.FormOf(place, inner: true);
        string path = place.Name;
        while ((place.Parent ?? place.List) is { IsDocument: false } owner)
        {
            if (owner.Kind == JsonTypeInfoKind.Object) shape = new BsonDocument(place.Name, shape);
            if (OtherSpelling() is { } inner) shape[inner] = false;
            shape = Shapes.FormOf(owner, shape);
            path = owner.Name == "" || path == "" ? owner.Name + path : $"{owner.Name}.{path}";
            place = owner;
        }

        if (place.IsDocument || !place.HasPlainName) return Always(true);
        var isMissing = On(place.Name, new("$exists", false));
        if (OtherSpelling() is { } other) isMissing = Neither(On(place.Name, new("$exists", true)), On(other, new("$exists", true)));
        else if (shape == BsonBoolean.True) return Always(true);
        string spelling = checksSpelling ? " or spelling" : "";
        return new("$or", new BsonArray
        {
            Riders.Of(Riders.Shaped, new(place.Name, shape)),
            isMissing,
            TypeCheck.Refusal(
                $"a document has {path} in another form{spelling} than the class; check its attributes, or save the objects with it"),
        });

        string? OtherSpelling() =>
            checksSpelling && place is { FormerName: null, IsKey: false } ? FormerNames.OtherSpellingOf(place) : null;
    }
}
