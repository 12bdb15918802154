using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Cluster.Buckets.Conversion;

/// <summary>Knows what the serializer can write but not create. A setter for such a member would make its owner unreadable.</summary>
internal sealed class CreatableTypes(JsonSerializerOptions options)
{
    /// <summary>Without the member rules, which ask while their contracts are incomplete.</summary>
    private JsonSerializerOptions Plain => field ??= ValueConverters.AddTo(new PublicFields(options).Apply(_ => { }));

    /// <summary>Whether the serializer has a constructor, and a member for each of its parameters.</summary>
    public static bool CanCreate(JsonTypeInfo type) => type.CreateObject is not null
        || (type.ConstructorAttributeProvider as MethodBase)?.GetParameters().Length
            == type.Properties.Count(member => member.AssociatedParameter is { IsMemberInitializer: false });

    public bool CanRead(JsonPropertyInfo member) => CanRead(member, []);

    private bool CanRead(JsonPropertyInfo member, HashSet<Type> seen) =>
        member.CustomConverter is not null || CanRead(member.PropertyType, seen);

    private bool CanRead(Type type, HashSet<Type> seen)
    {
        if (!seen.Add(type) || !Plain.TryGetTypeInfo(Nullable.GetUnderlyingType(type) ?? type, out var info)) return true;
        if (info.Kind == JsonTypeInfoKind.None || info.PolymorphismOptions is not null) return true;
        if (info.Kind == JsonTypeInfoKind.Object)
        {
            return CanCreate(info)
                && info.Properties.All(member => member is { Set: null, AssociatedParameter: null } || CanRead(member, seen));
        }

        try
        {
            _ = JsonSerializer.Deserialize(info.Kind == JsonTypeInfoKind.Dictionary ? "{}" : "[]", info);
        }
        catch (NotSupportedException)
        {
            return false;
        }

        return CanRead(info.ElementType!, seen);
    }
}
