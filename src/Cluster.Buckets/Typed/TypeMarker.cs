using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>The field that says which subclass a document is.</summary>
/// <param name="Own">Its value for exactly this subclass; null if only those below it are listed.</param>
/// <param name="Values">Its values for this subclass and those below it.</param>
internal sealed record TypeMarker(string Name, BsonValue? Own, BsonArray Values)
{
    /// <summary>Null unless a base class lists the type, while the type itself writes no marker.</summary>
    public static TypeMarker? OfSubclass(Type type)
    {
        if (Contracts.Writing.GetTypeInfo(type).PolymorphismOptions is not null) return null;
        for (var parent = type.BaseType; parent is not null; parent = parent.BaseType)
        {
            if (!parent.IsDefined(typeof(JsonDerivedTypeAttribute), inherit: false)) continue;
            var kinds = parent.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false);
            if (kinds.All(kind => kind.TypeDiscriminator is not null)) return In(Contracts.Writing.GetTypeInfo(parent), type);
        }

        return null;
    }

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
