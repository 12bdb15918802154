using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Typed;
using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets.Conversion;

/// <summary>Changes the serializer's contracts, so that a stored member loads also without a public setter or constructor.</summary>
internal sealed class LoadedMembers(JsonSerializerOptions options)
{
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private readonly CreatableTypes _creatable = new(options);

    /// <summary>For a member with [BsonElement]: the one of its two names that is only read.</summary>
    public ConcurrentDictionary<(Type Type, string Name), string> OtherNames { get; } = [];

    public static T? AttributeOf<T>(JsonPropertyInfo member)
        where T : Attribute => (member.AttributeProvider as MemberInfo)?.GetCustomAttribute<T>();

    public static bool IsIgnored(JsonPropertyInfo member) => member.Get is null || AttributeOf<BsonIgnoreAttribute>(member) is not null;

    /// <summary>Whether it was written to a field of its own.</summary>
    public bool IsStored(JsonPropertyInfo member)
    {
        if (member.IsExtensionData || IsIgnored(member)) return false;
        return AttributeOf<JsonIgnoreAttribute>(member)?.Condition is { } ignored
            ? ignored != JsonIgnoreCondition.WhenWriting
            : member.Set is not null || !IsLeftOut(member);
    }

    public void Apply(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Object || Nullable.GetUnderlyingType(type.Type) is not null) return;
        bool isConstructed = !CreatableTypes.CanCreate(type) && TryConstruct(type);
        foreach (var member in type.Properties.Where(member => member.Get is not null))
        {
            if (IsIgnored(member))
            {
                member.IsRequired = false;
                continue;
            }

            Rename(type, member);
            if (member.Set is not null || member.AssociatedParameter is not null || IsLeftOut(member)) continue;
            if (isConstructed || _creatable.CanRead(member)) MakeSettable(type, member);
        }
    }

    private static string? NameOf(JsonPropertyInfo member) => (member.AttributeProvider as MemberInfo)?.Name;

    /// <summary>Uses a constructor without parameters, however private. A type whose fields are all stored needs none.</summary>
    private static bool TryConstruct(JsonTypeInfo type)
    {
        if (type.Type.IsAbstract || type.Type.Namespace?.Split('.')[0] == nameof(System)) return false;
        if (type.Type.GetConstructor(Own, Type.EmptyTypes) is { } constructor) type.CreateObject = () => constructor.Invoke(null);
        else if (FieldsOf(type.Type).All(HasMember)) type.CreateObject = () => RuntimeHelpers.GetUninitializedObject(type.Type);
        return type.CreateObject is not null;

        bool HasMember(FieldInfo field) => type.Properties.Any(known =>
            known.Get is not null && (IsNamedAfter(field, known) || field.Name == $"<{NameOf(known)}>k__BackingField"));
    }

    private static bool IsNamedAfter(FieldInfo field, JsonPropertyInfo member) =>
        field.Name.TrimStart('_').Equals(NameOf(member), StringComparison.OrdinalIgnoreCase);

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null ? [] : [.. type.GetFields(Own), .. FieldsOf(type.BaseType)];

    private static void MakeSettable(JsonTypeInfo type, JsonPropertyInfo member)
    {
        var creation = member.ObjectCreationHandling ?? type.PreferredPropertyObjectCreationHandling
            ?? type.Options.PreferredObjectCreationHandling;
        if (creation == JsonObjectCreationHandling.Populate && !member.PropertyType.IsValueType && member.PropertyType != typeof(string))
            return;
        if (member.AttributeProvider is not MemberInfo { DeclaringType: { } owner, Name: var name } info) return;
        if (owner.Namespace?.Split('.')[0] == nameof(System)) return;
        if (info is PropertyInfo { CanWrite: true } property) member.Set = property.SetValue;
        else if ((info as FieldInfo ?? owner.GetField($"<{name}>k__BackingField", Own)) is { } backing)
            member.Set = (target, value) => SetField(backing, target, value);
        if (member.Set is not null) return;
        var viewed = Array.Find(owner.GetFields(Own), own =>
            IsNamedAfter(own, member) && own.FieldType.IsAssignableTo(member.PropertyType));
        if (viewed is not null) member.Set = (target, value) => SetField(viewed, target, value);
    }

    /// <summary>A set or dictionary keeps the comparer that its owner gave it.</summary>
    private static void SetField(FieldInfo field, object target, object? value) =>
        field.SetValue(target, Fit(Comparers.Adopt(value, field.GetValue(target)), field));

    /// <summary>The serializer makes a List for an interface, while the field may be another collection.</summary>
    private static object? Fit(object? value, FieldInfo field) => value is null || field.FieldType.IsInstanceOfType(value)
        ? value
        : (field.FieldType.IsArray ? value.GetType().GetMethod(nameof(List<>.ToArray))?.Invoke(value, null) : null)
            ?? field.FieldType.GetConstructor([value.GetType()])?.Invoke([value])
            ?? throw BucketException.Invalid($"{field.DeclaringType!.Name}.{field.Name} cannot be set; give its property a private setter");

    /// <summary>The serializer applies these options to all but collections. A setter would undo them.</summary>
    private bool IsLeftOut(JsonPropertyInfo member) =>
        (member.AttributeProvider is FieldInfo ? options.IgnoreReadOnlyFields : options.IgnoreReadOnlyProperties)
        && (member.PropertyType == typeof(string) || !member.PropertyType.IsAssignableTo(typeof(IEnumerable)));

    private void Rename(JsonTypeInfo type, JsonPropertyInfo member)
    {
        if (AttributeOf<BsonElementAttribute>(member)?.ElementName is not { } name || name == RawBson.IdName
            || AttributeOf<JsonPropertyNameAttribute>(member) is not null)
            return;
        (member.Name, name) = (name, member.Name);
        if (name != member.Name) OtherNames[(type.Type, member.Name)] = name;
    }
}
