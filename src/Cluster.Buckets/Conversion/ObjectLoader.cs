using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Conversion;

/// <summary>Loads the objects that releases up to 0.6.0 stored outside collections, under any of their mappings.</summary>
/// <param name="options">Those with which the objects were written.</param>
internal sealed class ObjectLoader(JsonSerializerOptions options)
{
    private readonly LoadedMembers _members = new(options);
    private readonly ConcurrentDictionary<Type, (IdMember? Id, JsonTypeInfo? Base)> _classes = [];
    private readonly ConcurrentDictionary<(Type, JsonConverter?), JsonTypeInfo> _loaders = [];

    private JsonSerializerOptions Reading => field ??= ValueConverters.AddTo(new PublicFields(options).Apply(_members.Apply));

    /// <summary>Fails if two fields that differ in case meet in one member.</summary>
    private JsonSerializerOptions Strict => field ??= WithoutDuplicates(Reading);

    /// <summary>Loads a whole document. One with the marker of a subclass loads as that subclass.</summary>
    public object LoadObject(Type type, BsonDocument stored)
    {
        var (id, listing) = _classes.GetOrAdd(type, Describe);
        var document = id is null ? stored : id.Fill(stored);
        bool isMarked = listing?.PolymorphismOptions is { } kinds
            && document.TryGetValue(kinds.TypeDiscriminatorPropertyName, out var marker) && MarkersOf(listing, type).Contains(marker);
        return Read(RawBson.Encode(document), isMarked ? listing!.Type : type)!;
    }

    /// <summary>Loads one stored value as a member of that type, with that converter, loads it.</summary>
    public object? LoadValue(Type type, JsonConverter? converter, BsonValue value)
    {
        var holder = _loaders.GetOrAdd((type, converter), _ =>
        {
            var contract = JsonTypeInfo.CreateJsonTypeInfo<StrongBox<object?>>(Reading);
            var field = contract.CreateJsonPropertyInfo(type, "v");
            field.Set = (box, loaded) => ((IStrongBox)box).Value = loaded;
            field.CustomConverter = converter;
            contract.CreateObject = () => new();
            contract.Properties.Add(field);
            return contract;
        });
        return ((IStrongBox)PlainJson.Read(RawBson.Encode(new("v", value)), holder)!).Value;
    }

    public JsonTypeInfo ContractOf(Type type) => Reading.GetTypeInfo(Nullable.GetUnderlyingType(type) ?? type);

    /// <summary>The member that is stored in the field of that name; null if there is none.</summary>
    public JsonPropertyInfo? MemberOf(JsonTypeInfo owner, string name) => owner.Properties.FirstOrDefault(member =>
        _members.IsStored(member) && (member.Name == name || OtherNameOf(owner, member) == name));

    private static JsonSerializerOptions WithoutDuplicates(JsonSerializerOptions lenient)
    {
        var strict = new JsonSerializerOptions(lenient) { AllowDuplicateProperties = false };
        strict.MakeReadOnly();
        return strict;
    }

    /// <summary>The markers that a type lists for a subclass and for the classes below that.</summary>
    private static IEnumerable<BsonValue> MarkersOf(JsonTypeInfo listing, Type subclass) =>
        from kind in listing.PolymorphismOptions?.DerivedTypes ?? []
        where kind.TypeDiscriminator is not null && kind.DerivedType.IsAssignableTo(subclass)
        select BsonValue.Create(kind.TypeDiscriminator);

    private static IEnumerable<Type> ClassesAbove(Type type) => type.BaseType is { } parent ? ClassesAbove(parent).Append(parent) : [];

    /// <summary>The base is the highest class that lists the type, or else an interface.</summary>
    private (IdMember? Id, JsonTypeInfo? Base) Describe(Type type)
    {
        if (!Reading.TryGetTypeInfo(type, out var contract)) return default;
        var ancestors = ClassesAbove(type).Concat(type.GetInterfaces()).Where(own => own.Namespace?.Split('.')[0] != nameof(System));
        var listing = ancestors.Select(AncestorOf).FirstOrDefault(own => own is not null && MarkersOf(own, type).Any());
        return (IdMember.Of(contract), listing);
    }

    private JsonTypeInfo? AncestorOf(Type ancestor)
    {
        try
        {
            return Reading.TryGetTypeInfo(ancestor, out var contract) ? contract : null;
        }
        catch (Exception e) when (e is InvalidOperationException or NotSupportedException)
        {
            return null; // An ancestor that the serializer cannot map has written no markers.
        }
    }

    /// <inheritdoc cref="LoadedMembers.OtherNames"/>
    private string? OtherNameOf(JsonTypeInfo owner, JsonPropertyInfo member) =>
        _members.OtherNames.TryGetValue((owner.Type, member.Name), out string? name) && !owner.Properties.Any(other => other.Name == name)
            ? name
            : null;

    /// <summary>The contract that loads a stored value where a type is declared.</summary>
    private JsonTypeInfo ContractOf(Type declared, BsonValue value)
    {
        var type = Strict.GetTypeInfo(Nullable.GetUnderlyingType(declared) ?? declared);
        return type.PolymorphismOptions is { } kinds && value is BsonDocument document
            && document.TryGetValue(kinds.TypeDiscriminatorPropertyName, out var kind)
            && kinds.DerivedTypes.FirstOrDefault(other => $"{other.TypeDiscriminator}" == $"{kind}").DerivedType is { } derived
                ? Strict.GetTypeInfo(derived)
                : type;
    }

    private object? Read(byte[] bson, Type type)
    {
        Strict.GetTypeInfo(type); // collects the other names
        try
        {
            if (_members.OtherNames.IsEmpty) return PlainJson.Read(bson, Strict.GetTypeInfo(type));
        }
        catch (JsonException)
        {
            // Unless the names were the cause, the second attempt throws it again.
        }

        var document = RawBson.Decode(bson);
        SettleNames(document, type);
        return PlainJson.Read(RawBson.Encode(document), Reading.GetTypeInfo(type));
    }

    /// <summary>A member gets the field of exactly its name, which filters see too. Only without one does another name count.</summary>
    private void SettleNames(BsonValue value, Type declared)
    {
        var type = ContractOf(declared, value);
        if (type.ElementType is { } element)
            foreach (var part in (value as BsonDocument)?.Values ?? (value as BsonArray)?.Values ?? []) SettleNames(part, element);
        if (value is not BsonDocument document) return;
        foreach (var member in type.Properties.Where(member => member.Get is not null))
        {
            if (!document.Contains(member.Name) && OtherNameOf(type, member) is { } other && document.IndexOfName(other) is >= 0 and var at)
                document.SetElement(at, new BsonElement(member.Name, document[at]));
            if (!document.TryGetValue(member.Name, out var own)) continue;
            // Of several fields for one member, the serializer takes the last.
            document.Remove(member.Name);
            document.Add(member.Name, own);
            if (member.CustomConverter is null) SettleNames(own, member.PropertyType);
        }
    }
}
