using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>
/// Finds the value with which a member of a collection's object loads if its document is older than the member. It creates objects for
/// each query, because an initializer may read the clock.
/// </summary>
internal static class Initializers
{
    /// <summary>The stored form. It is unknown if it depends on the object's other values or on its subclass.</summary>
    public static BsonValue DefaultOf(StoredMember member)
    {
        var kinds = KindsOf(member.Parent!.Contract);
        if (kinds is [] || LoadingCode.ReadsOthers(member.Property!)) return Unknown(member);
        if (Probe(member, kinds[0], 1) is not { } first) return Unknown(member);
        if (kinds is [{ CreateObject: not null }]) return first;
        if (kinds.TrueForAll(kind => Probe(member, kind, 1) == first && Probe(member, kind, 2) == first)) return first;
        bool variesByItself = Probe(member, kinds[0], 1) != first;
        return variesByItself ? first : Unknown(member);
    }

    /// <summary>The classes that an object may have where that type is declared.</summary>
    public static List<JsonTypeInfo> KindsOf(JsonTypeInfo declared) =>
    [
        .. (declared.PolymorphismOptions?.DerivedTypes.Select(kind => declared.Options.GetTypeInfo(kind.DerivedType)) ?? [])
            .Append(declared).Where(kind => !kind.Type.IsAbstract),
    ];

    /// <summary>An object with sample arguments; null if the type has no constructor. It throws what the constructor throws.</summary>
    /// <param name="own">A parameter that gets its default.</param>
    public static object? Create(JsonTypeInfo kind, JsonParameterInfo? own, int sample)
    {
        return kind.CreateObject?.Invoke() ?? (kind.ConstructorAttributeProvider is ConstructorInfo constructor
            ? constructor.Invoke(Array.ConvertAll(constructor.GetParameters(), ArgumentFor))
            : null);

        object? ArgumentFor(ParameterInfo parameter) => parameter.Position != own?.Position
            ? SampleOf(Nullable.GetUnderlyingType(parameter.ParameterType) ?? parameter.ParameterType, sample)
            : parameter.HasDefaultValue ? Type.Missing : null;
    }

    /// <summary>An unknown default travels as code, which no object has, with the reason to refuse a document that needs it.</summary>
    public static bool IsUnknown(BsonValue value, [NotNullWhen(true)] out string? reason)
    {
        reason = (value as BsonJavaScript)?.Code;
        return reason is not null;
    }

    /// <summary>A set or dictionary loads with the comparer of its initializer, which no filter has.</summary>
    public static bool HasOwnComparer(JsonTypeInfo owner, JsonPropertyInfo member) => Comparers.MayBeIn(member.PropertyType)
        && KindsOf(owner).Exists(kind => TryGet(member, kind, 1, out object? value) && Comparers.UnusualIn(value).Any());

    private static BsonJavaScript Unknown(StoredMember member) =>
        new($"a document lacks {member.Name}, whose initializer depends on the rest of the object; load and save the older objects");

    private static BsonValue? Probe(StoredMember member, JsonTypeInfo kind, int sample) =>
        TryGet(member.Property!, kind, sample, out object? value) ? member.TryStore(value) : null;

    private static bool TryGet(JsonPropertyInfo member, JsonTypeInfo kind, int sample, out object? value)
    {
        var own = kind.Properties.FirstOrDefault(other => other.Name == member.Name)?.AssociatedParameter;
        try
        {
            object? owner = Create(kind, own, sample);
            value = owner is null ? null : member.Get!(owner);
            return owner is not null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            value = null; // The application's constructor or getter refuses these values, in whichever way it likes.
            return false;
        }
    }

    private static object? SampleOf(Type type, int sample) => type switch
    {
        _ when type == typeof(string) => new string((char)('a' + sample), sample),
        _ when type == typeof(bool) => sample == 1,
        _ when type == typeof(Guid) => new Guid(sample, 0, 0, new byte[8]),
        _ when type == typeof(DateTime) => DateTime.UnixEpoch.AddDays(400 * sample),
        _ when type == typeof(DateTimeOffset) => DateTimeOffset.UnixEpoch.AddDays(400 * sample),
        _ when type == typeof(DateOnly) => DateOnly.FromDayNumber(400 * sample),
        _ when type == typeof(TimeSpan) => TimeSpan.FromDays(sample),
        { IsEnum: true } => Enum.ToObject(type, sample - 1),
        { IsArray: true } => Array.CreateInstance(type.GetElementType()!, sample),
        _ when Type.GetTypeCode(type) is >= TypeCode.Char and <= TypeCode.Decimal =>
            Convert.ChangeType(sample, type, CultureInfo.InvariantCulture),
        { IsInterface: true, GenericTypeArguments: [var item] } when type.IsAssignableFrom(item.MakeArrayType()) =>
            Array.CreateInstance(item, sample),
        _ => type.GetConstructor(Type.EmptyTypes)?.Invoke(null),
    };
}
