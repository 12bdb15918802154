using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <summary>The serializer's contracts under one mapping. Every name and value that a typed call uses comes from them.</summary>
internal sealed class Contracts(JsonSerializerOptions options, Mapping mapping)
{
    private readonly MemberRules _rules = new(options, mapping);
    private readonly FieldRules _fields = new(options, mapping);
    private readonly ConcurrentDictionary<Type, ClassMap> _maps = [];
    private readonly ConcurrentDictionary<(Type, JsonConverter?, JsonNumberHandling?), JsonTypeInfo> _holders = [];
    private readonly ConcurrentDictionary<(Type, JsonConverter?), JsonTypeInfo> _loaders = [];
    private UnknownFields? _unknown;

    public Mapping Mapping => mapping;

    public UnknownFields Unknown => _unknown ?? LazyInitializer.EnsureInitialized(ref _unknown, () => new(this));

    public JsonSerializerOptions Writing =>
        field ??= With(ValueConverters.ForWriting(mapping.IsNative, Reading.NumberHandling), new(Reading));

    private JsonSerializerOptions Reading => field ??= With(ValueConverters.ForReading(mapping.IsNative), _fields.Apply(_rules.Apply));

    /// <summary>Fails if two fields that differ in case meet in one member.</summary>
    private JsonSerializerOptions Strict => field ??= With([], new(Reading) { AllowDuplicateProperties = false });

    /// <summary>The application's own converters come first.</summary>
    public static JsonSerializerOptions With(IEnumerable<JsonConverter> converters, JsonSerializerOptions result)
    {
        foreach (var converter in converters) result.Converters.Add(converter);
        result.MakeReadOnly();
        return result;
    }

    public IEnumerable<ClassMap> Documents => _maps.Select(entry => entry.Value).Where(map => map is { IsDocument: true, IsModel: true });

    public ClassMap MapOf(Type type) => _maps.GetOrAdd(type, static (type, contracts) => new ClassMap(type, contracts), this);

    /// <inheritdoc cref="MemberRules.OtherNames"/>
    public string? OtherNameOf(JsonTypeInfo owner, JsonPropertyInfo member) =>
        _rules.OtherNames.TryGetValue((owner.Type, member.Name), out string? name) && !owner.Properties.Any(other => other.Name == name)
            ? name
            : null;

    public bool IsIgnored(JsonPropertyInfo member) => member.Get is null || _rules.IsIgnored(member);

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

    /// <summary>Writes a box as a document whose field v has the form of a member.</summary>
    public JsonTypeInfo HolderOf(Type type, JsonConverter? converter, JsonNumberHandling? numbers) =>
        _holders.GetOrAdd((type, converter, numbers), key =>
        {
            var holder = JsonTypeInfo.CreateJsonTypeInfo<StrongBox<object?>>(Writing);
            var field = holder.CreateJsonPropertyInfo(type, "v");
            (field.Get, field.CustomConverter, field.ShouldSerialize) = (box => ((IStrongBox)box).Value, converter, (_, _) => true);
            holder.NumberHandling = numbers;
            holder.Properties.Add(field);
            return holder;
        });

    /// <summary>Fails unless the value would come back.</summary>
    public BsonDocument Write(object value, JsonTypeInfo declared)
    {
        MemberRules.NeedsTrial = false;
        var document = Serialize(value, declared);
        var map = MapOf(value.GetType());
        if (!MemberRules.NeedsTrial || !mapping.FollowsModel) return document;
        CheckComesBack(document, declared, value, map.IsModel && mapping.IsStrict);
        return document;
    }

    /// <summary>Loads one stored value as a member of that type, with that converter, loads it.</summary>
    public object? Load(Type type, JsonConverter? converter, BsonValue value)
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

    public object? Read(byte[] bson, Type type)
    {
        Strict.GetTypeInfo(type); // collects the other names
        try
        {
            if (_rules.OtherNames.IsEmpty) return PlainJson.Read(bson, Strict.GetTypeInfo(type));
        }
        catch (JsonException)
        {
            // Unless the names were the cause, the second attempt throws it again.
        }

        var document = RawBson.Decode(bson);
        SettleNames(document, type);
        return PlainJson.Read(RawBson.Encode(document), Reading.GetTypeInfo(type));
    }

    public static BsonDocument Serialize(object? value, JsonTypeInfo type) =>
        JsonInput.AsDocument(JsonInput.Parse(FieldRules.Serialize(value, type), exact: true), "a document");

    /// <summary>The paths of the values that differ.</summary>
    public static IEnumerable<string> Differences(BsonValue written, BsonValue? read) => (written, read) switch
    {
        (BsonDocument a, BsonDocument b) =>
            a.SelectMany(part => Differences(part.Value, b.GetValue(part.Name, null)), (part, below) => $".{part.Name}{below}"),
        (BsonArray a, BsonArray b) when a.Count == b.Count => a.Zip(b, Differences).SelectMany(paths => paths),
        _ => written.Equals(read) ? [] : [""],
    };

    private void CheckComesBack(BsonDocument written, JsonTypeInfo declared, object value, bool mustLoad)
    {
        var actual = value.GetType();
        object? copy;
        try
        {
            copy = Read(RawBson.Encode(written), MapOf(actual).Marker?.Base == declared.Type ? declared.Type : actual);
        }
        catch (Exception e) when (e is NotSupportedException or NotImplementedException or InvalidOperationException)
        {
            if (!mustLoad) return; // Each read fails with this error, so nothing is lost unnoticed.
            throw new BucketException(BucketError.InvalidInput, $"a {actual.Name} could not be loaded again: {e.Message}", e);
        }

        var read = Serialize(copy, declared);
        StoredTypes.Restore(read, written);

        // A member that varies by itself, such as an age, shows no loss.
        if (Differences(written, read).ToList() is { Count: > 0 } paths
            && paths.Except(Differences(written, Serialize(value, declared))).FirstOrDefault() is { } path)
        {
            const string Advice = "give it a private setter, a JsonConverter or [JsonIgnore]";
            throw BucketException.Invalid($"{actual.Name}{path} would not come back as it is; {Advice}");
        }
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
