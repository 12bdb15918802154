using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;
using MongoDB.Bson.Serialization.Attributes;
using static Cluster.Buckets.Legacy.MemberRules;

namespace Cluster.Buckets.Legacy;

/// <summary>The member that identifies an object. One that is not named _id keeps its own field too, for the filters that use it.</summary>
internal sealed class IdMember(JsonPropertyInfo member, Mapping mapping)
{
    public const string Overwrite = "the upsert of a new object with an unset id would overwrite another; "
        + "give it an id, save the loaded object, replace without upsert, or Convert to Version3, whose Insert generates ids";

    private const StringComparison AnyCase = StringComparison.OrdinalIgnoreCase;

    public static readonly BsonValue[] Unset =
    [
        BsonNull.Value, BsonObjectId.Empty, 0, "", Guid.Empty.ToString(), new BsonBinaryData(Guid.Empty, GuidRepresentation.Standard),
    ];

    private readonly Type _type = Nullable.GetUnderlyingType(member.PropertyType) ?? member.PropertyType;

    public bool IsMutable { get; } = member.AttributeProvider is FieldInfo { IsInitOnly: false }
        || (member.AttributeProvider as PropertyInfo)?.SetMethod?.ReturnParameter.GetRequiredCustomModifiers()
            .Contains(typeof(IsExternalInit)) == false;

    public string Name => member.Name;

    /// <summary>Under the earlier mappings, a member that is merely named Id may repeat.</summary>
    public bool IsUnique { get; } = mapping.IsStrict || member.Name == RawBson.IdName || IsMarked(member);

    /// <summary>Whether an insert makes it the _id.</summary>
    public bool IsKey => mapping.FollowsModel || Name == RawBson.IdName;

    /// <summary>The highest number that is generated for it; 0 if none is.</summary>
    public long NumberMax => !IsGenerated ? 0 : _type == typeof(int) ? int.MaxValue : _type == typeof(long) ? long.MaxValue : 0;

    /// <summary>It is generated if it is unset, and otherwise always equals _id.</summary>
    public bool IsGenerated => mapping.IsStrict && (member.Set is not null || member.AssociatedParameter is not null)
        && Array.Exists(Unset, Takes);

    public static IdMember? Of(JsonTypeInfo type, Contracts contracts)
    {
        var stored = type.Properties.Where(member => !contracts.IsIgnored(member)).ToList();
        var found = stored.Find(member => member.Name == RawBson.IdName)
            ?? stored.Find(IsMarked)
            ?? Named(own => own.Name == "Id");
        if (contracts.Mapping.IsStrict)
            found ??= Named(own => own.Name == "ID") ?? Named(own => own.Name.Equals($"{own.DeclaringType!.Name}Id", AnyCase));
        return found is null ? null : new IdMember(found, contracts.Mapping);

        // The members of a base class come last.
        JsonPropertyInfo? Named(Func<MemberInfo, bool> isId) => stored.FindLast(member =>
            member.AttributeProvider is MemberInfo own && isId(own) && AttributeOf<JsonPropertyNameAttribute>(member) is null);
    }

    /// <summary>Whether the program has left the id unset. A 0 that it had to pass or to initialize is a key like any other.</summary>
    public bool IsLeftUnset(object owner) => member.Get!(owner) switch
    {
        0 or 0L => member.PropertyType == _type && member is { IsRequired: false, Set: not null }
            && member.AssociatedParameter is not { HasDefaultValue: false, IsMemberInitializer: false },
        var id => id is "" || id is Guid uuid && uuid == Guid.Empty,
    };

    public static bool IsUnset(BsonValue? id) => id is null or BsonArray or BsonInt64 { Value: 0 } || Unset.Contains(id);

    public static bool AreSame(BsonValue? own, BsonValue key) =>
        IsUnset(own) || own!.CompareTo(key) == 0 || BucketQuery.ById(own).OtherId == key || BucketQuery.ById(key).OtherId == own;

    public static void CheckSame(BsonValue? own, BsonValue key)
    {
        if (AreSame(own, key)) return;
        throw BucketException.Invalid(
            $"an object has the id {own}, but the _id {key}; Version3 needs them equal. Mapping = Version2 loads it as it is, "
            + "and Convert replaces a generated _id");
    }

    /// <summary>New objects would overwrite each other.</summary>
    public static void CheckUpsert(BsonValue key)
    {
        if (IsUnset(key)) throw BucketException.Invalid($"an upsert needs an id, not {key.ToJson()}; insert a new object");
    }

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

    /// <summary>Whether the member is loaded from _id. <see cref="ReadsId"/> is the same as a filter.</summary>
    public bool Reads(BsonValue id, BsonValue? own) => Takes(id) && (own is null || (IsUnset(own) && mapping.FillsUnsetId(id.IsObjectId)));

    public BsonDocument ReadsId()
    {
        var (unset, absent) = (new BsonDocument(Name, new BsonDocument("$in", new BsonArray(Unset))), MemberConditions.Absent(Name));
        var isGenerated = new BsonDocument(RawBson.IdName, new BsonDocument("$gte", ObjectId.Empty));
        var fromOther = MemberConditions.Join("$and", mapping.FillsUnsetId(false) ? unset : absent, MemberConditions.Negate(isGenerated));
        return Takes(ObjectId.Empty) ? MemberConditions.Join("$or", fromOther, mapping.FillsUnsetId(true) ? unset : absent) : fromOther;
    }

    /// <summary>A new _id, unless that is a number.</summary>
    public BsonValue Generate() => !IsGenerated || _type != typeof(Guid) ? ObjectId.GenerateNewId()
        : mapping.IsNative ? new BsonBinaryData(Guid.CreateVersion7(), GuidRepresentation.Standard)
        : new BsonString($"{Guid.CreateVersion7()}");

    /// <summary>An _id as the member's own field has it; null if it has no such form.</summary>
    public BsonValue? FormOf(BsonValue id) => !Takes(id) ? null : id.IsObjectId && _type == typeof(string) ? new BsonString($"{id}") : id;

    /// <summary>An immutable object stays as it is: it may be the template of others.</summary>
    public void Assign(object target, BsonValue id)
    {
        if (!IsMutable) return;
        member.Set?.Invoke(target, _type == typeof(long) ? id.ToInt64()
            : _type == typeof(Guid) && id.IsString ? Guid.Parse(id.AsString) : BsonTypeMapper.MapToDotNetValue(id));
    }

    private static bool IsMarked(JsonPropertyInfo member) =>
        AttributeOf<BsonIdAttribute>(member) is not null || AttributeOf<BsonElementAttribute>(member)?.ElementName == RawBson.IdName;
}
