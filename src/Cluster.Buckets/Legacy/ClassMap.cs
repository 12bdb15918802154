using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <summary>What a bucket knows of one type: its id, its type marker, and the members that filters, updates and sorts name.</summary>
internal sealed class ClassMap
{
    public ClassMap(Type type, Contracts contracts)
    {
        (Type, Contracts) = (type, contracts);
        if (!contracts.Writing.TryGetTypeInfo(type, out var contract)) return;
        (Id, Marker) = (IdMember.Of(contract, contracts), contracts.Mapping.IsOf030 ? null : TypeMarker.Of(type, contracts));
        IsModel = contract.Kind == JsonTypeInfoKind.Object && !IsAnonymous(type);
        IsClosed = IsModel && !contract.Properties.Any(member => member.IsExtensionData);
        IsCopied = type.IsValueType || type.GetMethod("<Clone>$") is not null;
        HoldsJson = Holds(type, []);
    }

    public Type Type { get; }

    public Contracts Contracts { get; }

    public IdMember? Id { get; }

    /// <summary>Set for a subclass of a type that has [JsonDerivedType].</summary>
    public TypeMarker? Marker { get; }

    /// <summary>It has members, and a name by which it can be loaded.</summary>
    public bool IsModel { get; }

    /// <summary>The open bucket has written or loaded it as a whole document.</summary>
    public bool IsDocument { get; set; }

    public bool WasLoaded { get; set; }

    /// <summary>No document has its id beside a generated _id, or nothing would take that id for a new one.</summary>
    public bool HasFreeIds { get; set; }

    /// <summary>A struct or a record, whose copy cannot be told from a new one.</summary>
    public bool IsCopied { get; }

    /// <summary>The fields that its members load from.</summary>
    public HashSet<string> KnownNames => field ??= Names(Root.Contract.Properties
        .SelectMany(member => new[] { member.Name, Contracts.OtherNameOf(Root.Contract, member) })
        .Concat([Marker?.Name, Root.Contract.PolymorphismOptions?.TypeDiscriminatorPropertyName])
        .Concat(Contracts.Writing.ReferenceHandler is null ? [] : ["$id", "$ref"]));

    /// <summary>The names under which release 0.3.0 has stored its public fields.</summary>
    public HashSet<string> FieldNames => field ??= Names(Type.GetFields(BindingFlags.Instance | BindingFlags.Public).Select(own =>
        own.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name ?? Contracts.Writing.PropertyNamingPolicy!.ConvertName(own.Name)));

    /// <summary>The members that load objects or collections.</summary>
    public StoredMember[] Parts => field ??= [.. Root.Members.Where(member => member.Kind != JsonTypeInfoKind.None && !member.IsComputed)];

    /// <summary>It has no place for other fields.</summary>
    public bool IsClosed { get; }

    /// <summary>One object with the values of its initializers, for all filters.</summary>
    public Lazy<object?> Blank => field ??= StoredMember.Blank(Root.Contract);

    /// <summary>It may hold untyped JSON, in which a date is a string.</summary>
    public bool HoldsJson { get; }

    public StoredMember Root => new(Type, Contracts) { Class = this };

    public static bool IsAnonymous(Type type) => type.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false);

    /// <summary>The type whose contract writes an object of this type: with its marker, whatever the variable's type is.</summary>
    private Type WrittenAs(Type declared) => Marker?.Own is not null
        && !(Contracts.Writing.TryGetTypeInfo(declared, out var contract) && TypeMarker.In(contract, Type)?.Own is not null)
            ? Marker.Base
            : declared;

    public BsonDocument Write(object value, Type declared, bool addsMarker = true)
    {
        var document = Contracts.Write(value, Contracts.Writing.GetTypeInfo(addsMarker ? WrittenAs(declared) : declared));
        if (document.TryGetValue(RawBson.IdName, out var id) && (id.IsBsonNull || id == BsonObjectId.Empty))
            document.Remove(RawBson.IdName);
        return document;
    }

    /// <param name="ownId">The id member's value, if it differs from a generated _id.</param>
    public object Read(byte[] bson, out BsonValue? ownId)
    {
        var type = Marker?.Covers(bson) == true ? Marker.Base : Type;
        ownId = null;
        if (Id is { IsKey: true, Name: not RawBson.IdName } && RawBson.IdOf(bson).Exists)
        {
            var id = RawBson.Decode(RawBson.IdOf(bson));
            var own = RawValue.Document(bson).Field(Encoding.UTF8.GetBytes(Id.Name)) is { Exists: true } raw ? RawBson.Decode(raw) : null;
            if (Id.IsGenerated) IdMember.CheckSame(own, id);
            if (Id.Reads(id, own) && RawBson.Decode(bson) is var document
                && (own is not null || !document.Names.Contains(Id.Name, StringComparer.OrdinalIgnoreCase)))
                bson = RawBson.Encode(document.Set(Id.Name, own = id));
            if (own is null && Id.NumberMax > 0) own = 0;
            if (id.IsObjectId && own?.ToString() != id.ToString()) ownId = own;
        }

        return Contracts.Read(bson, type)!;
    }

    private HashSet<string> Names(IEnumerable<string?> names) => names.OfType<string>()
        .ToHashSet(Contracts.Writing.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal);

    private bool Holds(Type type, HashSet<Type> seen) =>
        type == typeof(object) || type == typeof(JsonElement) || type == typeof(JsonDocument) || type.IsAssignableTo(typeof(JsonNode))
        || (seen.Add(type) && Contracts.Writing.TryGetTypeInfo(type, out var contract)
            && contract.Properties.Where(member => member is { Get: not null, CustomConverter: null }).Select(member => member.PropertyType)
                .Append(contract.ElementType).Any(part => part is not null && Holds(part, seen)));
}
