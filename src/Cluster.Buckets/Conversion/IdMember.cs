using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;
using MongoDB.Bson.Serialization.Attributes;
using static Cluster.Buckets.Conversion.LoadedMembers;

namespace Cluster.Buckets.Conversion;

/// <summary>The member that identified an object outside collections. One that is not named _id has a field of its own too.</summary>
internal sealed class IdMember(JsonPropertyInfo member)
{
    private static readonly BsonValue[] Unset =
    [
        BsonNull.Value, BsonObjectId.Empty, 0, "", Guid.Empty.ToString(), new BsonBinaryData(Guid.Empty, GuidRepresentation.Standard),
    ];

    private readonly Type _type = Nullable.GetUnderlyingType(member.PropertyType) ?? member.PropertyType;

    public static IdMember? Of(JsonTypeInfo type)
    {
        var stored = type.Properties.Where(member => !IsIgnored(member)).ToList();
        var found = stored.Find(member => member.Name == RawBson.IdName)
            ?? stored.Find(IsMarked)
            ?? stored.FindLast(IsNamedId); // The members of a base class come last.
        return found is null ? null : new IdMember(found);
    }

    /// <summary>The document with its _id in the member's field, if that is missing or unset and the member can take it.</summary>
    public BsonDocument Fill(BsonDocument stored)
    {
        if (member.Name == RawBson.IdName || !stored.TryGetValue(RawBson.IdName, out var id) || !Takes(id)) return stored;
        bool lacksId = stored.TryGetValue(member.Name, out var own)
            ? IsUnset(own)
            : !stored.Names.Contains(member.Name, StringComparer.OrdinalIgnoreCase);
        return lacksId ? new BsonDocument(stored.Elements).Set(member.Name, id) : stored;
    }

    private static bool IsUnset(BsonValue id) => id is BsonArray or BsonInt64 { Value: 0 } || Unset.Contains(id);

    private static bool IsMarked(JsonPropertyInfo member) =>
        AttributeOf<BsonIdAttribute>(member) is not null || AttributeOf<BsonElementAttribute>(member)?.ElementName == RawBson.IdName;

    private static bool IsNamedId(JsonPropertyInfo member) =>
        member.AttributeProvider is MemberInfo { Name: "Id" } && AttributeOf<JsonPropertyNameAttribute>(member) is null;

    /// <summary>Whether the member can be read from that id.</summary>
    private bool Takes(BsonValue id) => member.CustomConverter is null && id switch
    {
        BsonObjectId => _type == typeof(ObjectId) || _type == typeof(string),
        BsonString text => _type == typeof(string) || (_type == typeof(Guid) && Guid.TryParseExact(text.Value, "D", out _)),
        BsonBinaryData { SubType: BsonBinarySubType.UuidStandard } => _type == typeof(Guid) || _type == typeof(string),
        BsonInt32 => _type == typeof(int) || _type == typeof(long),
        BsonInt64 => _type == typeof(long),
        _ => false,
    };
}
