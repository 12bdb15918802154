using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;
using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets.Legacy;

/// <summary>A place in the stored form of a type. Its name and its values come from the contracts that write the documents.</summary>
internal sealed record StoredMember(Type Type, Contracts Contracts)
{
    /// <summary>Null for the document, or the element, that a filter tests.</summary>
    public StoredMember? Parent { get; private init; }

    public string Name { get; private init; } = "";

    /// <summary>The field that it loads from if its own is missing.</summary>
    public string? OtherName => Property is null ? null : Contracts.OtherNameOf(Parent!.Contract, Property);

    public string Path => Parent is null ? "" : Below(Parent.Path, Name);

    /// <summary>The path from the document. An element that a filter tests has that of its list.</summary>
    public string FullPath => Parent is null ? List?.FullPath ?? "" : Below(Parent.FullPath, Name);

    /// <summary>The places on its path, ending with itself.</summary>
    public StoredMember[] Steps => Parent is null ? [] : [.. Parent.Steps, this];

    /// <summary>Set for the document itself.</summary>
    public ClassMap? Class { get; init; }

    /// <summary>A filter negates its test of this place.</summary>
    public bool IsNegated { get => Parent?.IsNegated ?? field; init; }

    /// <summary>Set for the id member of the document itself.</summary>
    public IdMember? Id => Parent?.Class?.Id is { } id && id.Name == Name ? id : null;

    /// <summary>Null for an element.</summary>
    public JsonPropertyInfo? Property { get; private init; }

    public Type ValueType => Nullable.GetUnderlyingType(Type) ?? Type;

    public bool IsSet => Type.GetInterfaces().Append(Type).Any(type => type.Name is "ISet`1" or "IReadOnlySet`1" or "IImmutableSet`1");

    public JsonTypeInfo Contract => Json.GetTypeInfo(ValueType);

    /// <summary>None for a single value, and for whatever a converter writes.</summary>
    public JsonTypeInfoKind Kind => Property?.CustomConverter is null ? Contract.Kind : JsonTypeInfoKind.None;

    /// <summary>An application's converter may keep equality, but nothing is known of its order or its text.</summary>
    public bool HasOwnConverter => Property?.CustomConverter is not null || new[] { Type, ValueType }
        .Select(type => Json.GetTypeInfo(type).Converter.GetType().Assembly)
        .Any(owner => owner != typeof(JsonConverter).Assembly && owner != typeof(Bucket).Assembly);

    /// <summary>Whether all its values are written as BSON types that compare with each other.</summary>
    public bool HasOneType => Id is null && !MayBeObjectId && (ValueType.IsEnum
        || (!HasOwnConverter && (ValueType.IsValueType ? ValueType != typeof(JsonElement) : Type == typeof(string))));

    /// <summary>A string that MongoDB's driver stores as an ObjectId.</summary>
    public bool MayBeObjectId => !Contracts.Mapping.IsOf030
        && (Property ?? List?.Property) is { } member
        && MemberRules.AttributeOf<BsonRepresentationAttribute>(member)?.Representation == BsonType.ObjectId;

    /// <summary>Whether it may load as something other than null although its field is missing.</summary>
    public bool HasFallback => Steps.Any(step => step.OtherName is not null || !step.Default().IsBsonNull);

    public bool IgnoresCase => Property is not null && Json.PropertyNameCaseInsensitive;

    /// <summary>It is stored, but never loaded.</summary>
    public bool IsComputed => Property is not null && MemberRules.IsComputed(Property);

    /// <summary>Its zero or false is not stored.</summary>
    public bool OmitsDefault => Property is not null && Type == ValueType && Type.IsValueType && JsonIgnoreCondition.WhenWritingDefault
        == (MemberRules.AttributeOf<JsonIgnoreAttribute>(Property)?.Condition ?? Json.DefaultIgnoreCondition);

    public bool IsAlwaysStored => Property is { ShouldSerialize: null } && Json.DefaultIgnoreCondition switch
    {
        JsonIgnoreCondition.Never => true,
        JsonIgnoreCondition.WhenWritingNull => Type == ValueType && Type.IsValueType,
        _ => false,
    };

    /// <summary>Those that are stored in fields of their own.</summary>
    public IEnumerable<StoredMember> Members => Kind != JsonTypeInfoKind.Object ? [] :
        from member in Contract.Properties
        where !member.IsExtensionData && !Contracts.IsIgnored(member) && !IsLeftOut(member)
        select new StoredMember(member.PropertyType, Contracts)
        {
            Parent = this, Name = member.Name, Property = member,
            Numbers = member.NumberHandling ?? Contract.NumberHandling,
        };

    private StoredMember? List { get; init; }

    private JsonNumberHandling? Numbers { get; init; }

    private JsonSerializerOptions Json => Contracts.Writing;

    public StoredMember? Member(string name) => Members.FirstOrDefault(member => MemberRules.NameOf(member.Property!) == name);

    /// <summary>An element of a list, or a value of a dictionary whose equal keys have one text. Otherwise null.</summary>
    public StoredMember? Item(object? key) => (Kind, key) switch
    {
        (JsonTypeInfoKind.Enumerable, int position and >= 0) => Element() with { Parent = this, Name = $"{position}" },
        (JsonTypeInfoKind.Dictionary, string name) =>
            Element() with { Parent = this, Name = KeyOf(name) },
        _ => null,
    };

    public StoredMember Element() => new(Contract.ElementType!, Contracts) { Numbers = Numbers, List = this };

    /// <summary>What the documents have in this place for those values.</summary>
    /// <param name="isWritten">Fail unless each value would come back.</param>
    public BsonArray Store(IEnumerable<object?> values, bool isWritten = false)
    {
        var holder = Contracts.HolderOf(Type, Property?.CustomConverter, Numbers);
        return [.. values.Select(value =>
        {
            if (isWritten) CheckComesBack(value);
            return value is null && Type == ValueType && Type.IsValueType
                ? BsonNull.Value
                : Contracts.Serialize(new StrongBox<object?>(value), holder)["v"];
        })];
    }

    /// <summary>The stored form of the value with which it loads if its field is missing.</summary>
    public BsonValue Default() => Property is null || IsComputed || (Id is not null && !OmitsDefault) ? BsonNull.Value
        : InitialValue(Contracts.MapOf(Parent!.ValueType).Blank) ?? TryStore(Declared) ?? BsonNull.Value;

    /// <summary>Null if there is no blank object. A generated context sets every init-only member, also one that has no field.</summary>
    public BsonValue? InitialValue(Lazy<object?> blank) => TryStore(() =>
        Property!.AssociatedParameter?.IsMemberInitializer != true && blank.Value is { } owner ? Property.Get!(owner) : Declared());

    /// <summary>The object that an empty document loads as. For an abstract type, a subclass stands in.</summary>
    public static Lazy<object?> Blank(JsonTypeInfo type) => new(() => Create(type));

    private string KeyOf(string name) => Json.DictionaryKeyPolicy?.ConvertName(name) ?? name;

    private object? Declared() => Property!.AssociatedParameter?.DefaultValue ?? (Type.IsValueType ? Activator.CreateInstance(Type) : null);

    private static object? Create(JsonTypeInfo type) => type switch
    {
        { CreateObject: { } create } => create(),
        { Type.IsAbstract: true, PolymorphismOptions.DerivedTypes: var kinds } =>
            Create(type.Options.GetTypeInfo(kinds.First(kind => !kind.DerivedType.IsAbstract).DerivedType)),
        { ConstructorAttributeProvider: ConstructorInfo constructor } =>
            constructor.Invoke([.. constructor.GetParameters().Select(own => own.HasDefaultValue ? Type.Missing : null)]),
        _ => null,
    };

    /// <summary>Null if the value cannot be made or stored.</summary>
    public BsonValue? TryStore(Func<object?> make)
    {
        try
        {
            return make() is { } value ? Store([value])[0] : BsonNull.Value;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null; // The application's constructor, getter or converter refuses a blank object, in whichever way it likes.
        }
    }

    private static string Below(string path, string name) => name is "" or ['$', ..] || name.Contains('.')
        ? throw BucketException.Invalid($"a filter cannot name the field '{name}': it is empty, has a dot or begins with $")
        : path == "" ? name : $"{path}.{name}";

    private void CheckComesBack(object? value)
    {
        if (value is null) return;
        if (Kind == JsonTypeInfoKind.Object) Contracts.Write(value, Contract);
        else if (Kind != JsonTypeInfoKind.None && ((value as IDictionary)?.Values ?? value as IEnumerable) is { } items)
            foreach (object? item in items) Element().CheckComesBack(Contract.ElementType!.IsInstanceOfType(item) ? item : null);
    }

    private bool IsLeftOut(JsonPropertyInfo member) => MemberRules.AttributeOf<JsonIgnoreAttribute>(member)?.Condition is { } ignored
        ? ignored == JsonIgnoreCondition.WhenWriting
        : member.Set is null && MemberRules.IsLeftOut(member, Json);
}
