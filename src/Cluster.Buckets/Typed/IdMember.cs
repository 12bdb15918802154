using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;
using MongoDB.Bson.Serialization.Attributes;
using static Cluster.Buckets.MemberRules;

namespace Cluster.Buckets;

/// <summary>The member that identifies an object. One that is not named _id keeps its own field too, for the filters that use it.</summary>
internal sealed class IdMember(JsonPropertyInfo member)
{
    public static readonly BsonValue[] Unset =
    [
        BsonNull.Value, BsonObjectId.Empty, 0, "", Guid.Empty.ToString(), new BsonBinaryData(Guid.Empty, GuidRepresentation.Standard),
    ];

    private readonly Type _type = Nullable.GetUnderlyingType(member.PropertyType) ?? member.PropertyType;

    private readonly bool _isMutable = member.AttributeProvider is FieldInfo { IsInitOnly: false }
        || (member.AttributeProvider as PropertyInfo)?.SetMethod?.ReturnParameter.GetRequiredCustomModifiers()
            .Contains(typeof(IsExternalInit)) == false;

    public string Name => member.Name;

    /// <summary>A member that is merely named Id may repeat.</summary>
    public bool IsUnique { get; } = member.Name == RawBson.IdName || IsMarked(member);

    public static IdMember? Of(JsonTypeInfo type)
    {
        var stored = type.Properties.Where(member => member.Get is not null && AttributeOf<BsonIgnoreAttribute>(member) is null).ToList();
        var found = stored.Find(member => member.Name == RawBson.IdName)
            ?? stored.Find(IsMarked)
            ?? stored.Find(member => member.AttributeProvider is MemberInfo { Name: "Id" }
                && AttributeOf<JsonPropertyNameAttribute>(member) is null);
        return found is null ? null : new IdMember(found);
    }

    public static bool IsUnset(BsonValue? id) => id is null or BsonArray || Unset.Contains(id);

    /// <summary>Whether the member can be read from that id.</summary>
    public bool Takes(BsonValue id) => member.CustomConverter is null && id switch
    {
        BsonObjectId => _type == typeof(ObjectId) || _type == typeof(string),
        BsonString text => _type == typeof(string) || (_type == typeof(Guid) && Guid.TryParseExact(text.Value, "D", out _)),
        BsonBinaryData { SubType: BsonBinarySubType.UuidStandard } => _type == typeof(Guid) || _type == typeof(string),
        BsonInt32 => _type == typeof(int) || _type == typeof(long),
        BsonInt64 => _type == typeof(long),
        _ => false,
    };

    /// <summary>A generated id in the member's type; null if it has no such form.</summary>
    public BsonValue? FormOf(ObjectId id) => !Takes(id) ? null : _type == typeof(string) ? new BsonString($"{id}") : new BsonObjectId(id);

    /// <summary>An immutable object stays as it is: it may be the template of others.</summary>
    public void Assign(object target, BsonValue id)
    {
        if (_isMutable) member.Set?.Invoke(target, BsonTypeMapper.MapToDotNetValue(id));
    }

    private static bool IsMarked(JsonPropertyInfo member) =>
        AttributeOf<BsonIdAttribute>(member) is not null || AttributeOf<BsonElementAttribute>(member)?.ElementName == RawBson.IdName;
}
