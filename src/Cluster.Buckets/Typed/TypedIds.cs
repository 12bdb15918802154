using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>A type around one number, text or id. It compares as its stored value if its converter hands that on as it is.</summary>
internal static class TypedIds
{
    private static readonly Type[] ValueTypes = [typeof(string), typeof(Guid), typeof(ObjectId)];

    /// <summary>
    /// The methods of the framework that change no value. So do all of the reader and of exceptions. Parse is not among them, because it
    /// reads one value from several texts, such as "7" and "007".
    /// </summary>
    private static readonly string[] Harmless =
    [
        "IsNullOrEmpty", "IsNullOrWhiteSpace", "get_Length", "get_Value", "get_HasValue", "get_InvariantCulture", "GetValueOrDefault",
        "GetTypeFromHandle", nameof(ToString), nameof(JsonSerializer.Deserialize),
    ];

    /// <summary>The texts of a Guid in each of .NET's formats, in either case.</summary>
    private static readonly Func<Guid, string>[] GuidTexts = [.. ((string[])["D", "N", "B", "P", "X"]).SelectMany(InEitherCase)];

    private static readonly Guid SampleGuid = new("0192d4e0-7b3a-7cde-8f12-3456789abcde");

    private static readonly ConcurrentDictionary<Type, FieldInfo?> Fields = [];
    private static readonly ConditionalWeakTable<StoredMember, Func<Guid, string>[]> ReadTexts = [];
    private static readonly ConcurrentDictionary<(Type Id, Type Converter, bool MayParseGuids), bool> Keeping = [];

    public static bool IsOne(Type type) => !type.IsEnum && !ExpressionValues.IsOfFramework(type)
        && PlainMembers.FieldsOf(type).ToList() is [{ FieldType: var value }] && IsBare(value);

    /// <summary>The one value of a typed id, or a Guid itself. Otherwise null.</summary>
    public static object? ValueIn(object id) => id is Guid
        ? id
        : Fields.GetOrAdd(id.GetType(), static type => IsOne(type) ? PlainMembers.FieldsOf(type).Single() : null)?.GetValue(id);

    /// <summary>What an earlier converter may have stored. A refusal is slow, so each text of a Guid is tried only once.</summary>
    public static IEnumerable<BsonValue> FormsOf(object value, StoredMember place) => value switch
    {
        Guid id => ReadTexts.GetValue(place, static own => Array.FindAll(GuidTexts, text => own.TryReload(text(SampleGuid)) is not null))
            .Select(text => (BsonValue)text(id)),
        int number => [number, number.ToString(CultureInfo.InvariantCulture)],
        long number => [number, number.ToString(CultureInfo.InvariantCulture)],
        string or ObjectId => [$"{value}"],
        _ => [],
    };

    /// <summary>False if the converter of a typed id, or the constructor that it calls, may trim or otherwise change the value.</summary>
    public static bool KeepsItsValue(StoredMember place) => KeepsItsValue(place, mayParseGuids: false);

    /// <summary>Whether its converter may read texts that <see cref="FormsOf"/> does not list, such as one with a prefix.</summary>
    public static bool MayReadOwnTexts(StoredMember place) =>
        !KeepsItsValue(place, mayParseGuids: place.ValueType == typeof(Guid) || IsOne(place.ValueType));

    /// <summary>Whether the place has one number, text or id, which its converter only hands on or parses as a Guid.</summary>
    public static bool OnlyHandsOn(StoredMember place) => (IsBare(place.ValueType) || IsOne(place.ValueType)) && !MayReadOwnTexts(place);

    private static bool IsBare(Type type) => type.IsPrimitive || ValueTypes.Contains(type);

    private static Func<Guid, string>[] InEitherCase(string format) =>
        [id => id.ToString(format), id => id.ToString(format).ToUpperInvariant()];

    private static bool KeepsItsValue(StoredMember place, bool mayParseGuids)
    {
        var named = place.Property is null ? null : MemberRules.AttributeOf<JsonConverterAttribute>(place.Property)?.ConverterType;
        Type?[] converters = [named, (place.Property?.CustomConverter ?? place.Contract.Converter).GetType()];
        return converters.OfType<Type>().All(converter => Keeping.GetOrAdd((place.ValueType, converter, mayParseGuids), Keeps));
    }

    private static bool Keeps((Type Id, Type Converter, bool MayParseGuids) pair)
    {
        var reads = pair.Converter.GetMethods().Where(method => method.Name == nameof(JsonConverter<>.Read));
        var code = MethodCode.ReachedFrom([.. reads, .. pair.Id.GetConstructors()], pair.Converter).ToList();

        // A delegate that the converter calls comes from its constructor, unless a factory has passed it.
        if (code.RemoveAll(step => step.Member is MethodInfo called && called.DeclaringType!.IsSubclassOf(typeof(Delegate))) > 0)
        {
            if (pair.Converter.GetConstructor(Type.EmptyTypes) is not { } constructor) return false;
            code.AddRange(MethodCode.ReachedFrom([constructor], pair.Converter));
        }

        if (pair.MayParseGuids) code.RemoveAll(step => step.Member?.DeclaringType == typeof(Guid));

        // A comparison of sizes in code that never throws chooses between values, as in a clamp.
        bool mayChoose = code.Exists(step => step.Code.Name?.Split('.')[0] is "blt" or "ble" or "bgt" or "bge")
            && !code.Exists(step => step.Code == OpCodes.Throw);
        return !mayChoose && code.TrueForAll(step => !step.IsArithmetic && (step.Member is not MethodBase called || IsHarmless(called)));
    }

    private static bool IsHarmless(MethodBase method) => method.DeclaringType is not { } owner || !ExpressionValues.IsOfFramework(owner)
        || owner == typeof(Utf8JsonReader) || owner.IsAssignableTo(typeof(Exception)) || Harmless.Contains(method.Name)
        || (method.IsConstructor && !ValueTypes.Contains(owner))
        || (method.Name is "op_Equality" or "op_Inequality" && owner != typeof(string));
}
