using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Cluster.Buckets.Typed;

/// <summary>
/// The list of what the store is known to evaluate as C# does. A member is <em>plain</em> if no code of the application can come between
/// its stored value and what its getter returns. For any other, only the loaded object tells.
/// </summary>
internal static class PlainMembers
{
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The methods of the framework that an equality may call and still be that of its one field.</summary>
    private static readonly string[] EqualityMethods = ["Equals", "op_Equality", "op_Inequality", "get_Default", "GetType"];

    private static readonly ConcurrentDictionary<(Type Owner, string Name), bool> Members = [];
    private static readonly ConcurrentDictionary<Type, bool> Equalities = [];

    /// <summary>Whether this place is plain, and all places around it.</summary>
    public static bool IsPlain(StoredMember place) => KeepsItsValue(place) && !IsConverted(place);

    /// <summary>Whether a document may load with another key in this place than it stores. The id has rules of its own.</summary>
    public static bool MayChangeKeys(StoredMember place) => !place.IsKey && (!IsPlain(place) || place.IsOpaque);

    /// <summary>
    /// Whether writes must look for strays in this place, which costs each of them a read. As for the id, a converter that only hands on
    /// its value or parses a Guid is not worth that.
    /// </summary>
    public static bool HasCodeThatChangesKeys(StoredMember place) =>
        !place.IsKey && (!KeepsItsValue(place) || (IsConverted(place) && !TypedIds.OnlyHandsOn(InnermostOf(place))));

    /// <summary>Whether the classes around this place return the value that its converter has read.</summary>
    public static bool KeepsItsValue(StoredMember place) =>
        (place.Property is null || place.IsKey || Members.GetOrAdd((place.Parent!.ValueType, place.Name), _ => IsPlainInAllKinds(place)))
        && ((place.Parent ?? place.List) is not { } outer || KeepsItsValue(outer));

    /// <summary>Whether two values of a type are equal only if all their data is.</summary>
    public static bool HasPlainEquality(Type type) => Equalities.GetOrAdd(type, static type => HasPlainEquality(type, []));

    public static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null ? [] : [.. FieldsOf(type.BaseType), .. type.GetFields(Own)];

    private static StoredMember InnermostOf(StoredMember place)
    {
        // A list may hold itself.
        for (int depth = 0; depth < RawBson.DepthMax && place.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary; depth++)
            place = place.Element;
        return place;
    }

    /// <summary>An application's converter may read any stored value as any other, unless it is that of an id.</summary>
    private static bool IsConverted(StoredMember place)
    {
        place = InnermostOf(place);
        if (!place.HasOwnConverter) return false;
        if (TypedIds.IsOne(place.ValueType)) return !TypedIds.KeepsItsValue(place);
        if (place.IsKey) return false; // It compares as it does for a lookup.
        return place.Property?.CustomConverter is null
            || (MemberRules.AttributeOf<JsonConverterAttribute>(place.Property) is { } given && !IsBuiltIn(given.ConverterType));
    }

    /// <summary>A subclass of the converter for the names of enums can only choose its options.</summary>
    private static bool IsBuiltIn(Type? converter) => converter is not null
        && ((converter.Assembly == typeof(JsonConverter).Assembly && !converter.IsAbstract) || IsBuiltIn(converter.BaseType));

    private static bool IsPlainInAllKinds(StoredMember place) => Initializers.KindsOf(place.Parent!.Contract).TrueForAll(kind =>
        kind.Properties.FirstOrDefault(own => own.Name == place.Name) is { } member // A subclass lacks what it computes.
        && !(LoadingCode.MayChange(kind, member) || LoadingCode.Reaches(kind, member)));

    private static bool HasPlainEquality(Type type, HashSet<Type> seen)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        // A Uri ignores its fragment and the case of its host.
        if (type.IsEnum || ExpressionValues.IsOfFramework(type) || !seen.Add(type)) return type != typeof(Uri);
        var fields = FieldsOf(type).ToList();
        var own = type.GetMethods(Own | BindingFlags.Static).Concat(type.GetMethods())
            .Where(method => method.Name is "Equals" or "op_Equality" && !ExpressionValues.IsOfFramework(method.DeclaringType)
                && !method.IsDefined(typeof(CompilerGeneratedAttribute)))
            .ToList();
        return fields.TrueForAll(field => HasPlainEquality(field.FieldType, seen))
            && (own is [] || (fields is [_] && MethodCode.ReachedFrom(own, type).All(IsPartOfPlainEquality)));
    }

    /// <summary>A typed id with a written or generated equality only hands its one value to the framework's.</summary>
    private static bool IsPartOfPlainEquality(Instruction step) => !step.IsArithmetic
        && (step.Member is not MethodBase called || !ExpressionValues.IsOfFramework(called.DeclaringType)
            || ((EqualityMethods.Contains(called.Name) || called.Name == nameof(ReferenceEquals))
                && called.DeclaringType != typeof(StringComparer)
                && !called.GetParameters().Any(parameter => parameter.ParameterType == typeof(StringComparison))));
}
