using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Cluster.Buckets.Conversion;

/// <summary>Resolves contracts with the public fields that are data. Nobody has asked for those, so none may make a type fail.</summary>
internal sealed class PublicFields(JsonSerializerOptions given) : JsonNamingPolicy, IJsonTypeInfoResolver
{
    /// <summary>The fields that share a property's name, in the type that this thread resolves.</summary>
    [ThreadStatic]
    private static string[]? t_clashing;

    private readonly IJsonTypeInfoResolver _resolver = given.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver();

    /// <summary>The application's options with these rules. A generated _id precedes the type discriminator.</summary>
    public JsonSerializerOptions Apply(Action<JsonTypeInfo> modifier) => new(given)
    {
        AllowOutOfOrderMetadataProperties = true,
        IncludeFields = true,
        NumberHandling = given.NumberHandling | JsonNumberHandling.AllowNamedFloatingPointLiterals,
        PropertyNamingPolicy = this,
        TypeInfoResolver = this.WithAddedModifier(modifier),
    };

    /// <summary>The serializer refuses two members of one name before either can be removed, so the field gets another.</summary>
    public override string ConvertName(string name) =>
        t_clashing?.Contains(name) == true ? $"{name} (field)" : given.PropertyNamingPolicy?.ConvertName(name) ?? name;

    public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options)
    {
        var outer = t_clashing;
        try
        {
            t_clashing = null;
            t_clashing = [.. type.GetFields(BindingFlags.Instance | BindingFlags.Public).Where(Clashes).Select(field => field.Name)];
            var contract = _resolver.GetTypeInfo(type, options);
            if (contract is { Kind: JsonTypeInfoKind.Object } && Nullable.GetUnderlyingType(type) is null) Settle(contract);
            return contract;
        }
        finally
        {
            t_clashing = outer;
        }
    }

    private static bool IsData(Type type) => type != typeof(nint) && type != typeof(nuint)
        && type.Namespace?.StartsWith("System.Threading", StringComparison.Ordinal) != true
        && !new[] { typeof(Delegate), typeof(MemberInfo), typeof(Stream) }.Any(type.IsAssignableTo);

    private bool Clashes(FieldInfo field) => !field.IsDefined(typeof(JsonPropertyNameAttribute))
        && field.ReflectedType!.GetProperties(BindingFlags.Instance | BindingFlags.Public).Any(property =>
            property.Name != field.Name && property.GetIndexParameters() is []
            && property.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition != JsonIgnoreCondition.Always
            && ConvertName(field.Name).Equals(
                property.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name ?? ConvertName(property.Name),
                given.PropertyNameCaseInsensitive ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal));

    private void Settle(JsonTypeInfo contract)
    {
        foreach (var member in contract.Properties.ToList())
        {
            if (member is not { AttributeProvider: FieldInfo field, Get: not null }) continue;
            if (t_clashing!.Contains(field.Name) || !CanStore(member, field)) contract.Properties.Remove(member);
        }
    }

    private bool CanStore(JsonPropertyInfo member, FieldInfo field)
    {
        var type = Nullable.GetUnderlyingType(field.FieldType) ?? field.FieldType;
        return IsData(type) || member.CustomConverter is not null || member.AssociatedParameter is not null
            || given.Converters.Any(converter => converter.CanConvert(type));
    }
}
