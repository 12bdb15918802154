using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>
/// A member Mail is stored as mail. Whoever renames it and writes [JsonPropertyName("Mail")] means those values. So a member whose field
/// is missing loads from the field that a member of its given name would have, unless it cannot load that value.
/// </summary>
internal static class FormerNames
{
    /// <summary>For a type and all that it holds, as BSON spells them.</summary>
    private static readonly ConcurrentDictionary<Type, byte[][]> InType = [];

    private static readonly ConcurrentDictionary<Type, StoredMember[]> Renamed = [];

    /// <summary>Null if it has none, or another member has that field.</summary>
    public static string? Of(JsonTypeInfo owner, JsonPropertyInfo member)
    {
        if (MemberRules.AttributeOf<JsonPropertyNameAttribute>(member) is null || !Contracts.IsStored(member)) return null;
        string former = JsonNamingPolicy.CamelCase.ConvertName(member.Name);
        return owner.Properties.Any(other => other.Name == former) ? null : former;
    }

    /// <summary>The other of its two spellings, in a class with the attribute or without. Null if it has none.</summary>
    public static string? OtherSpellingOf(StoredMember member)
    {
        if (member.FormerName is not null || member.Property is null) return member.FormerName;
        string? given = MemberRules.NameOf(member.Property);
        bool isSpelling = given is not null && JsonNamingPolicy.CamelCase.ConvertName(given) == member.Name;
        return isSpelling && !member.Parent!.Contract.Properties.Any(other => other.Name == given) ? given : null;
    }

    /// <summary>Whether an object lacks the field of a member, and has a value for it under the other name.</summary>
    public static bool StandsIn(BsonDocument owner, StoredMember member, string other) =>
        !owner.Contains(member.Name) && owner.TryGetValue(other, out var value)
        && (member.IsOpaque ? member.TryReload(value) is not null : Shapes.Fits(value, member.Shape));

    /// <summary>Gives a field the name of a member, whose own field is missing.</summary>
    public static void TakeOver(BsonDocument owner, string former, string name)
    {
        owner.InsertAt(owner.IndexOfName(former), new BsonElement(name, owner[former]));
        owner.Remove(former);
    }

    /// <summary>One value of each BSON type that its shape may have; empty for any.</summary>
    public static BsonArray SamplesOf(StoredMember member)
    {
        BsonArray samples = member switch
        {
            { MayBeText: true } => [0, ""],
            { HasOwnConverter: true } => [],
            { Kind: JsonTypeInfoKind.Enumerable } => [new BsonArray()],
            { Kind: not JsonTypeInfoKind.None } => [new BsonDocument()],
            _ when member.Type == typeof(string) || member.Type == typeof(Uri) || member.Type == typeof(Version) => [""],
            _ when member.Type == typeof(byte[]) => [new BsonBinaryData([])],
            { ValueType.IsValueType: true } when member.ValueType != typeof(JsonElement)
                && member.TryStore(Activator.CreateInstance(member.ValueType)) is { } blank => [blank],
            _ => [],
        };
        bool takesNull = !member.Type.IsValueType || member.Type != member.ValueType;
        return samples.Count > 0 && takesNull ? samples.Add(BsonNull.Value) : samples;
    }

    /// <summary>The document with the names that the members of that type have now.</summary>
    public static byte[] Settle(byte[] bson, Type type)
    {
        foreach (byte[] name in InType.GetOrAdd(type, static type => [.. In(type, []).Select(own => Encoding.UTF8.GetBytes(own + '\0'))]))
        {
            if (bson.AsSpan().IndexOf(name) < 0) continue;
            var document = RawBson.Decode(bson);
            Rename(document, type);
            return RawBson.Encode(document);
        }

        return bson;
    }

    private static IEnumerable<string> In(Type type, HashSet<Type> seen)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (!seen.Add(type)) return [];
        var contract = Contracts.Writing.GetTypeInfo(type);
        var parts = contract.Properties.Where(HasContract).Select(member => member.PropertyType).Append(contract.ElementType)
            .Concat(contract.PolymorphismOptions?.DerivedTypes.Select(kind => kind.DerivedType) ?? []).OfType<Type>();
        return contract.Properties.Select(member => Of(contract, member)).OfType<string>().Concat(parts.SelectMany(part => In(part, seen)));
    }

    private static bool HasContract(JsonPropertyInfo member) => member.CustomConverter is null && Contracts.IsStored(member);

    private static bool HasFormerName(StoredMember member) => member.FormerName is not null;

    private static void Rename(BsonValue value, Type declared)
    {
        var type = Contracts.ContractOf(declared, value);
        if (type.ElementType is { } element)
            foreach (var part in (value as BsonDocument)?.Values ?? (value as BsonArray)?.Values ?? []) Rename(part, element);
        if (value is not BsonDocument document) return;
        foreach (var member in Renamed.GetOrAdd(type.Type, static own => [.. new StoredMember(own).Members.Where(HasFormerName)]))
            if (StandsIn(document, member, member.FormerName!)) TakeOver(document, member.FormerName!, member.Name);

        foreach (var member in type.Properties.Where(HasContract))
            if (document.TryGetValue(member.Name, out var own)) Rename(own, member.PropertyType);
    }
}
