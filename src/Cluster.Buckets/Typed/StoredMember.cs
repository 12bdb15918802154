using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;
using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets;

/// <summary>A place in the stored form of a type. Its name and its values come from the contracts that write the documents.</summary>
/// <param name="Path">Empty for the document, or the element, that a filter tests.</param>
internal sealed record StoredMember(string Path, Type Type, JsonSerializerOptions Json)
{
    public Type ValueType => Nullable.GetUnderlyingType(Type) ?? Type;

    /// <summary>None for a single value, and for whatever a converter writes.</summary>
    public JsonTypeInfoKind Kind => Converter is null ? Contract.Kind : JsonTypeInfoKind.None;

    /// <summary>An application's converter may keep equality, but nothing is known of its order or its text.</summary>
    public bool HasOwnConverter => Converter is not null || new[] { Type, ValueType }
        .Select(type => Json.GetTypeInfo(type).Converter.GetType().Assembly)
        .Any(owner => owner != typeof(JsonConverter).Assembly && owner != typeof(Bucket).Assembly);

    /// <summary>A missing field then stands for zero or false.</summary>
    public bool OmitsDefault { get; private init; }

    /// <summary>Set for the id member of the document itself.</summary>
    public IdMember? Id { get; init; }

    /// <summary>The path from the document. An element that a filter tests has that of its list.</summary>
    public string FullPath { get; private init; } = "";

    /// <summary>Whether all its values are written as BSON types that compare with each other.</summary>
    public bool HasOneType => Id is null && (ValueType.IsEnum
        || (!HasOwnConverter && (ValueType.IsValueType ? ValueType != typeof(JsonElement) : Type == typeof(string))));

    private JsonConverter? Converter { get; init; }

    private JsonNumberHandling? Numbers { get; init; }

    private JsonTypeInfo Contract => Json.GetTypeInfo(ValueType);

    /// <summary>Null if that member is not stored in a field of its own.</summary>
    public StoredMember? Member(string name)
    {
        var member = Kind == JsonTypeInfoKind.Object ? Contract.Properties.FirstOrDefault(own => MemberRules.NameOf(own) == name) : null;
        if (member is not { Get: not null, IsExtensionData: false } || MemberRules.AttributeOf<BsonIgnoreAttribute>(member) is not null)
            return null;
        var ignored = MemberRules.AttributeOf<JsonIgnoreAttribute>(member)?.Condition;
        if (ignored == JsonIgnoreCondition.WhenWriting || (ignored is null && member.Set is null && MemberRules.IsLeftOut(member, Json)))
            return null;
        return new(Below(Path, member.Name), member.PropertyType, Json)
        {
            FullPath = Below(FullPath, member.Name),
            Converter = member.CustomConverter,
            Numbers = member.NumberHandling ?? Contract.NumberHandling,
            OmitsDefault = (ignored ?? Json.DefaultIgnoreCondition) == JsonIgnoreCondition.WhenWritingDefault
                && member.PropertyType.IsValueType && Nullable.GetUnderlyingType(member.PropertyType) is null,
        };
    }

    /// <summary>An element of a list, or a value of a dictionary with string keys. Otherwise null.</summary>
    public StoredMember? Item(object? key) => (Kind, key) switch
    {
        (JsonTypeInfoKind.Enumerable, int position and >= 0) => ElementAt($"{position}"),
        (JsonTypeInfoKind.Dictionary, string name) => ElementAt(Json.DictionaryKeyPolicy?.ConvertName(name) ?? name),
        _ => null,
    };

    public StoredMember Element() => new("", Contract.ElementType!, Json) { Numbers = Numbers, FullPath = FullPath };

    /// <summary>What the documents have in this place for those values.</summary>
    public BsonArray Store(IEnumerable<object?> values)
    {
        var holder = JsonTypeInfo.CreateJsonTypeInfo<Holder>(Json);
        var field = holder.CreateJsonPropertyInfo(Type, "v");
        (field.Get, field.CustomConverter, field.ShouldSerialize) = (own => ((Holder)own).Value, Converter, (_, _) => true);
        holder.NumberHandling = Numbers;
        holder.Properties.Add(field);
        return [.. values.Select(value => value is null && Type == ValueType && Type.IsValueType
            ? BsonNull.Value
            : JsonInput.Parse(JsonSerializer.SerializeToUtf8Bytes(new Holder { Value = value }, holder), exact: true)["v"])];
    }

    private static string Below(string path, string name) => name is "" or ['$', ..] || name.Contains('.')
        ? throw BucketException.Invalid($"a filter cannot name the field '{name}': it is empty, has a dot or begins with $")
        : path == "" ? name : $"{path}.{name}";

    private StoredMember ElementAt(string name) => Element() with { Path = Below(Path, name), FullPath = Below(FullPath, name) };

    private sealed class Holder
    {
        public object? Value { get; init; }
    }
}
