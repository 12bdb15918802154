using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>The field that says which subclass a document is.</summary>
/// <param name="Own">Its value for exactly this subclass; null if only those below it are listed.</param>
/// <param name="Values">Its values for this subclass and those below it.</param>
internal sealed record TypeMarker(string Name, BsonValue? Own, BsonArray Values)
{
    public static TypeMarker? In(JsonTypeInfo contract, Type subclass)
    {
        if (contract.PolymorphismOptions is not { } kinds) return null;
        var listed = kinds.DerivedTypes.Where(kind => kind.TypeDiscriminator is not null && kind.DerivedType.IsAssignableTo(subclass))
            .ToDictionary(kind => kind.DerivedType, kind => BsonValue.Create(kind.TypeDiscriminator));
        return listed.Count == 0
            ? null
            : new(kinds.TypeDiscriminatorPropertyName, listed.GetValueOrDefault(subclass), [.. listed.Values]);
    }
}
