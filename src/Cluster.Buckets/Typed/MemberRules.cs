using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets.Typed;

/// <summary>Changes the serializer's contracts, whose defaults suit messages: here a member comes back, or its write fails.</summary>
internal static class MemberRules
{
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The serializer reads them in reverse.</summary>
    private static readonly Type[] Stacks =
        [typeof(Stack<>), typeof(ConcurrentStack<>), typeof(ImmutableStack<>), typeof(IImmutableStack<>)];

    /// <summary>Set when this thread writes an object of which only a trial can show that it comes back.</summary>
    [field: ThreadStatic]
    public static bool NeedsTrial { get; set; }

    /// <summary>Set while this thread runs that trial, in which computed members are written too.</summary>
    [field: ThreadStatic]
    public static bool IsInTrial { get; set; }

    public static T? AttributeOf<T>(JsonPropertyInfo member)
        where T : Attribute => (member.AttributeProvider as MemberInfo)?.GetCustomAttribute<T>();

    /// <summary>Whether nothing can be loaded into it.</summary>
    public static bool IsComputed(JsonPropertyInfo member) =>
        member is { Set: null, AssociatedParameter: null, AttributeProvider: PropertyInfo property }
        && property.DeclaringType!.GetField($"<{property.Name}>k__BackingField", BindingFlags.Instance | BindingFlags.NonPublic) is null;

    public static bool IsIgnored(JsonPropertyInfo member) =>
        AttributeOf<BsonIgnoreAttribute>(member) is not null || HiddenState.IsWitness(member);

    public static void Apply(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.None && type.Type.IsGenericType && Stacks.Contains(type.Type.GetGenericTypeDefinition()))
            type.OnSerializing += _ => NeedsTrial = true;
        RefuseLosses(type);
        if (type.Kind != JsonTypeInfoKind.Object || Nullable.GetUnderlyingType(type.Type) is not null) return;
        var members = MembersOf(type.Type).ToList();
        bool hasHiddenState = members.Any(member => member is FieldInfo { IsPublic: false } field
            && !field.FieldType.IsSubclassOf(typeof(Delegate))
            && !type.Properties.Any(known => field.Name.StartsWith($"<{NameOf(known)}>", StringComparison.Ordinal)
                || (IsNamedAfter(field, known) && (known.Set is not null || known.AssociatedParameter is not null))));
        bool isConstructed = !ReadableTypes.CanCreate(type) && TryConstruct(type, members);
        bool isDoubtful = !ReadableTypes.CanCreate(type);
        foreach (var member in type.Properties)
        {
            if (member.Get is null) continue;
            if (IsIgnored(member))
            {
                (member.ShouldSerialize, member.IsRequired) = ((_, _) => false, false);
                continue;
            }

            Rename(member);
            KeepNumbersAsStrings(type, member);
            isDoubtful |= LoadingCode.Runs(type, member) && !(IsComputed(member) && type.OnDeserialized is null);
            if (member.Set is not null || member.AssociatedParameter is not null)
            {
                isDoubtful |= !ReadableTypes.CanRead(member);
                continue;
            }

            isDoubtful |= isConstructed;
            isDoubtful |= isConstructed || ReadableTypes.CanRead(member)
                ? !MakeSettable(type, member) && hasHiddenState
                : hasHiddenState || members.Any(own => own is FieldInfo && own.Name.TrimStart('<').Split('>')[0] == NameOf(member));
        }

        var lost = members.Find(member => IsMarked(member) && !type.Properties.Any(known => NameOf(known) == member.Name));
        string? refusal = lost is not null
            ? $"{type.Type.Name}.{lost.Name} would not be stored; mark it with [JsonInclude]"
            : hasHiddenState && type.Properties.Count == 0 ? $"{type.Type.Name} has only private data; give it a JsonConverter" : null;
        StoreOnlyData(type, hasHiddenState);
        HiddenState.Watch(type);
        if (!isDoubtful && refusal is null && type.Type.IsSealed) return;
        type.OnSerializing += value =>
        {
            NeedsTrial |= isDoubtful;
            if ((refusal ?? RefuseSubtype(type, value.GetType())) is { } reason) throw BucketException.Invalid(reason);
        };
    }

    public static string? NameOf(JsonPropertyInfo member) => (member.AttributeProvider as MemberInfo)?.Name;

    /// <summary>The serializer writes no type for a subclass without a name, and only the elements of a list.</summary>
    private static void RefuseLosses(JsonTypeInfo type)
    {
        foreach (var kind in type.PolymorphismOptions?.DerivedTypes ?? [])
        {
            if (kind.TypeDiscriminator is not null || kind.DerivedType == type.Type) continue;
            string name = kind.DerivedType.Name;
            throw BucketException.Invalid($"a {name} would load as a {type.Type.Name}; use [JsonDerivedType(typeof({name}), \"{name}\")]");
        }

        if (type.Kind is not (JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)) return;
        var lost = MembersOf(type.Type).OfType<PropertyInfo>().FirstOrDefault(own =>
            own is { GetMethod.IsPublic: true, SetMethod: { } setter } && setter.IsDefined(typeof(CompilerGeneratedAttribute))
            && own.DeclaringType!.Namespace?.Split('.')[0] != nameof(System) && !own.IsDefined(typeof(JsonIgnoreAttribute)));
        if (lost is null) return;
        type.OnSerializing += _ => throw BucketException.Invalid(
            $"{type.Type.Name}.{lost.Name} would not be stored; keep the elements in a member, or mark it [JsonIgnore]");
    }

    /// <summary>Every member that loads is stored, and may be missing. A computed one could go stale, so it is not stored.</summary>
    private static void StoreOnlyData(JsonTypeInfo type, bool hasHiddenState)
    {
        foreach (var member in type.Properties.Where(member => member.Get is not null && !IsIgnored(member)).ToList())
        {
            KeepComparer(member);
            member.IsRequired = false;
            if (IsComputed(member) && hasHiddenState) member.ShouldSerialize = (_, _) => IsInTrial;
            else if (IsComputed(member)) type.Properties.Remove(member);
            else if (AttributeOf<JsonIgnoreAttribute>(member)?.Condition
                is JsonIgnoreCondition.WhenWritingDefault or JsonIgnoreCondition.WhenWritingNull)
                member.ShouldSerialize = (_, _) => true;
        }
    }

    /// <summary>Uses a constructor without parameters, however private. A type whose fields are all stored needs none.</summary>
    private static bool TryConstruct(JsonTypeInfo type, List<MemberInfo> members)
    {
        if (type.Type.IsAbstract || type.Type.Namespace?.Split('.')[0] == nameof(System)) return false;
        if (type.Type.GetConstructor(Own, Type.EmptyTypes) is { } constructor) type.CreateObject = () => constructor.Invoke(null);
        else if (members.OfType<FieldInfo>().All(IsStored)) type.CreateObject = () => RuntimeHelpers.GetUninitializedObject(type.Type);
        return type.CreateObject is not null;

        bool IsStored(FieldInfo field) => type.Properties.Any(known =>
            known.Get is not null && (IsNamedAfter(field, known) || field.Name == $"<{NameOf(known)}>k__BackingField"));
    }

    private static bool IsNamedAfter(FieldInfo field, JsonPropertyInfo member) =>
        field.Name.TrimStart('_').Equals(NameOf(member), StringComparison.OrdinalIgnoreCase);

    private static bool IsMarked(MemberInfo member) =>
        member.IsDefined(typeof(BsonElementAttribute)) || member.IsDefined(typeof(BsonIdAttribute));

    private static IEnumerable<MemberInfo> MembersOf(Type? type) =>
        type is null ? [] : [.. type.GetProperties(Own), .. type.GetFields(Own), .. MembersOf(type.BaseType)];

    /// <summary>A type of a dynamic assembly is a proxy, which adds no data.</summary>
    private static string? RefuseSubtype(JsonTypeInfo declared, Type actual)
    {
        if (actual == declared.Type || declared.PolymorphismOptions is not null || actual.Assembly.IsDynamic) return null;
        string[] lost = [.. declared.Options.GetTypeInfo(actual).Properties.Where(member => member.Get is not null).Select(NameOf)
            .Except(declared.Properties.Select(NameOf)).OfType<string>()];
        if (lost.Length == 0 && declared.Type.IsAbstract) return null;
        return $"a {actual.Name} that is stored as {declared.Type.Name} would lose {string.Join(", ", lost.DefaultIfEmpty("its type"))}; "
            + $"mark {declared.Type.Name} with [JsonDerivedType(typeof({actual.Name}), \"{actual.Name}\")]";
    }

    /// <summary>Only the serializer's own converters follow [JsonNumberHandling].</summary>
    private static void KeepNumbersAsStrings(JsonTypeInfo type, JsonPropertyInfo member)
    {
        if ((member.NumberHandling ?? type.NumberHandling)?.HasFlag(JsonNumberHandling.WriteAsString) != true) return;
        var number = Nullable.GetUnderlyingType(member.PropertyType) ?? member.PropertyType;
        if (number == typeof(double) || number == typeof(float))
            member.CustomConverter ??= JsonSerializerOptions.Default.GetConverter(member.PropertyType);
    }

    /// <summary>Returns whether the member is sure to get its value back.</summary>
    private static bool MakeSettable(JsonTypeInfo type, JsonPropertyInfo member)
    {
        var creation = member.ObjectCreationHandling ?? type.PreferredPropertyObjectCreationHandling
            ?? type.Options.PreferredObjectCreationHandling;
        if (creation == JsonObjectCreationHandling.Populate && !member.PropertyType.IsValueType && member.PropertyType != typeof(string))
            return false;
        if (member.AttributeProvider is not MemberInfo { DeclaringType: { } owner, Name: var name } info) return false;
        if (owner.Namespace?.Split('.')[0] == nameof(System)) return false;
        if (info is PropertyInfo { CanWrite: true } property) member.Set = property.SetValue;
        else if ((info as FieldInfo ?? owner.GetField($"<{name}>k__BackingField", Own)) is { } backing)
            member.Set = (target, value) => SetField(backing, target, value);
        if (member.Set is not null) return true;
        var viewed = Array.Find(owner.GetFields(Own), own =>
            IsNamedAfter(own, member) && own.FieldType.IsAssignableTo(member.PropertyType));
        if (viewed is not null) member.Set = (target, value) => SetField(viewed, target, value);
        return false;
    }

    /// <summary>A set or dictionary keeps the comparer that its owner gave it.</summary>
    private static void SetField(FieldInfo field, object target, object? value) =>
        field.SetValue(target, Fit(Comparers.Adopt(value, field.GetValue(target)), field));

    /// <summary>The same for a member with a setter. A getter that the application wrote may not run on a half-loaded object.</summary>
    private static void KeepComparer(JsonPropertyInfo member)
    {
        if (member is not { Get: { } get, Set: { } set } || !Comparers.MayBeIn(member.PropertyType)) return;
        if ((member.AttributeProvider as PropertyInfo)?.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == false) return;
        member.Set = (target, value) => set(target, Comparers.AdoptIfOther(value, get(target)));
    }

    /// <summary>The serializer makes a List for an interface, while the field may be another collection.</summary>
    private static object? Fit(object? value, FieldInfo field) => value is null || field.FieldType.IsInstanceOfType(value)
        ? value
        : (field.FieldType.IsArray ? value.GetType().GetMethod(nameof(List<>.ToArray))?.Invoke(value, null) : null)
            ?? field.FieldType.GetConstructor([value.GetType()])?.Invoke([value])
            ?? throw BucketException.Invalid($"{field.DeclaringType!.Name}.{field.Name} cannot be set; give its property a private setter");

    private static void Rename(JsonPropertyInfo member)
    {
        if (AttributeOf<JsonPropertyNameAttribute>(member) is not null) return;
        if (AttributeOf<BsonElementAttribute>(member)?.ElementName is { } name and not RawBson.IdName) member.Name = name;
    }
}
