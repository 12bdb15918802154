using System.ComponentModel.DataAnnotations;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;
using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets.Typed;

/// <summary>The id of an object in a collection. Its document has it as _id, and under no other name.</summary>
internal sealed class KeyMember(JsonPropertyInfo member)
{
    private const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>The name under which the serializer writes and reads it.</summary>
    public string Name => member.Name;

    public Type Type { get; } = Nullable.GetUnderlyingType(member.PropertyType) ?? member.PropertyType;

    public JsonPropertyInfo Property => member;

    /// <summary>The highest number that the collection may generate for it; null if it is no int or long.</summary>
    public long? NumberMax => Type == typeof(int) ? int.MaxValue : Type == typeof(long) ? long.MaxValue : null;

    /// <summary>Whether another member is marked too, as for a composite key.</summary>
    public bool HasRival { get; private init; }

    public static KeyMember? Of(JsonTypeInfo type)
    {
        var stored = type.Properties.Where(Contracts.IsStored).ToList();
        var found = stored.Find(member => member.Name == RawBson.IdName) ?? stored.Find(IsMarked) ?? Named(_ => "Id")
            ?? Named(own => $"{own.DeclaringType!.Name}Id");
        return found is null ? null : new KeyMember(found) { HasRival = stored.Count(IsMarked) > 1 };

        JsonPropertyInfo? Named(Func<MemberInfo, string> name) => stored.FindLast(member =>
            member.AttributeProvider is MemberInfo own && own.Name.Equals(name(own), StringComparison.OrdinalIgnoreCase));
    }

    public object? Get(object owner) => member.Get!(owner);

    /// <summary>A nullable value has null for no id, so its default is an id.</summary>
    public bool IsUnset(object owner) => Get(owner) is not { } id || (member.PropertyType == Type && IsBlank(id, depth: 0));

    /// <summary>A new id that needs no request; null for a number, and for a type whose ids only the application can make.</summary>
    public object? Generate() => Type == typeof(string) ? $"{Guid.CreateVersion7()}" : NewValueOf(Type) ?? NewWrapper();

    /// <summary>Null if the member has neither a setter nor a field of its own.</summary>
    public Action<object, object?>? Setter => field ??= member.Set ?? member.AttributeProvider switch
    {
        FieldInfo own => own.SetValue,
        PropertyInfo { CanWrite: true } own => own.SetValue,
        PropertyInfo own when own.DeclaringType!.GetField($"<{own.Name}>k__BackingField", Any) is { } backing => backing.SetValue,
        _ => null,
    };

    private static object? NewValueOf(Type type) =>
        type == typeof(Guid) ? Guid.CreateVersion7() : type == typeof(ObjectId) ? ObjectId.GenerateNewId() : null;

    /// <summary>The default of its type, or an object that holds only such values, as a typed id does.</summary>
    private static bool IsBlank(object? id, int depth) => id switch
    {
        null or "" => true,
        Array items => items.Length == 0,
        _ when id.GetType() is { IsEnum: false } type && !ExpressionValues.IsOfFramework(type) =>
            depth < RawBson.DepthMax && PlainMembers.FieldsOf(type).ToList() is [_, ..] fields
            && fields.TrueForAll(own => IsBlank(own.GetValue(id), depth + 1)),
        _ => id.GetType().IsValueType && id.Equals(Activator.CreateInstance(id.GetType())),
    };

    /// <summary>For a typed id around one Guid or ObjectId.</summary>
    private object? NewWrapper() => PlainMembers.FieldsOf(Type).ToList() is [var only] && !ExpressionValues.IsOfFramework(Type)
        && NewValueOf(only.FieldType) is { } value
            ? Type.GetConstructor([only.FieldType])?.Invoke([value])
            : null;

    private static bool IsMarked(JsonPropertyInfo member) =>
        MemberRules.AttributeOf<KeyAttribute>(member) is not null || MemberRules.AttributeOf<BsonIdAttribute>(member) is not null
        || MemberRules.AttributeOf<BsonElementAttribute>(member)?.ElementName == RawBson.IdName;
}
