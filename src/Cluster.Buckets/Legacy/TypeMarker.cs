using System.Text;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;
using static Cluster.Buckets.Legacy.MemberConditions;

namespace Cluster.Buckets.Legacy;

/// <summary>The field that says which subclass a document is.</summary>
/// <param name="Base">The type that lists the subclasses.</param>
/// <param name="Own">Its value for exactly this subclass; null if only those below it are listed.</param>
/// <param name="Values">Its values for this subclass and those below it.</param>
internal sealed record TypeMarker(Type Base, string Name, BsonValue? Own, BsonArray Values)
{
    /// <summary>From the highest class that lists the type, or else from an interface.</summary>
    public static TypeMarker? Of(Type type, Contracts contracts) => (
        from ancestor in ClassesAbove(type).Concat(type.GetInterfaces())
        where ancestor.Namespace?.Split('.')[0] != nameof(System)
        select ContractOf(ancestor, contracts) is { } contract ? In(contract, type) : null).FirstOrDefault(marker => marker is not null);

    public static TypeMarker? In(JsonTypeInfo contract, Type subclass)
    {
        if (contract.PolymorphismOptions is not { } kinds) return null;
        var listed = kinds.DerivedTypes.Where(kind => kind.TypeDiscriminator is not null && kind.DerivedType.IsAssignableTo(subclass))
            .ToDictionary(kind => kind.DerivedType, kind => BsonValue.Create(kind.TypeDiscriminator));
        return listed.Count == 0
            ? null
            : new(contract.Type, kinds.TypeDiscriminatorPropertyName, listed.GetValueOrDefault(subclass), [.. listed.Values]);
    }

    public bool Covers(byte[] bson) =>
        RawValue.Document(bson).Field(Encoding.UTF8.GetBytes(Name)) is { Exists: true } kind && Values.Contains(RawBson.Decode(kind));

    /// <summary>The subclass's documents. Earlier releases wrote some without a marker; Version3 knows those by their fields.</summary>
    public BsonDocument Filter(ClassMap map)
    {
        var inherited = map.Contracts.MapOf(Base).Root.Members.Select(member => member.Name).ToList();
        var own = map.Root.Members.Where(member => !inherited.Contains(member.Name)).ToList();
        bool isStrict = map.Contracts.Mapping.IsStrict;
        var unmarked = isStrict && own.Count > 0 ? HasAny(own) : Always(Base.IsAbstract || !isStrict);
        var filter = Join("$or", On(Name, new("$in", Values)), Join("$and", Absent(Name), unmarked));
        return Join("$and", isStrict ? filter : Riders.Of(Riders.Also, filter), OnInsert());
    }

    public BsonDocument OnInsert() => Own is null ? [] : Riders.Of(Riders.Marker, new(Name, Own));

    private static IEnumerable<Type> ClassesAbove(Type type) => type.BaseType is { } parent ? ClassesAbove(parent).Append(parent) : [];

    private static JsonTypeInfo? ContractOf(Type ancestor, Contracts contracts)
    {
        try
        {
            return contracts.Writing.TryGetTypeInfo(ancestor, out var contract) ? contract : null;
        }
        catch (Exception e) when (e is InvalidOperationException or NotSupportedException)
        {
            return null; // An ancestor that the serializer cannot map has written no markers.
        }
    }
}
