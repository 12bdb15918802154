using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>
/// A member Mail is stored as mail. Whoever renames it and writes [JsonPropertyName("Mail")] means those values. So a member whose field
/// is missing loads from the field that a member of its given name would have, unless it cannot load that value. The class without the
/// attribute loads from Mail in the same way.
/// </summary>
internal static class FormerNames
{
    /// <summary>For a type and all that it holds: the other names as BSON spells them, and whether any has a load order.</summary>
    private static readonly ConcurrentDictionary<Type, (byte[][] Names, bool HasOrder)> InType = [];

    private static readonly ConcurrentDictionary<Type, (StoredMember Member, string Other)[]> Spellings = [];

    /// <summary>Null if it has none, or another member has that field.</summary>
    public static string? Of(JsonTypeInfo owner, JsonPropertyInfo member)
    {
        if (MemberRules.AttributeOf<JsonPropertyNameAttribute>(member) is null || !Contracts.IsStored(member)) return null;
        string former = JsonNamingPolicy.CamelCase.ConvertName(member.Name);
        return owner.Properties.Any(other => other.Name == former) ? null : former;
    }

    /// <summary>The other of its two spellings, in a class with the attribute or without. Null if it has only one.</summary>
    public static string? OtherSpellingOf(StoredMember member)
    {
        if (member.FormerName is not null || member.Property is null) return member.FormerName;
        string? given = MemberRules.NameOf(member.Property);
        bool isSpelling = given is not null && given != member.Name && JsonNamingPolicy.CamelCase.ConvertName(given) == member.Name;
        return isSpelling && !member.Parent!.Contract.Properties.Any(other => other.Name == given) ? given : null;
    }

    /// <summary>The members that another version of the class may store under a second name, such as Mail for mail.</summary>
    public static (StoredMember Member, string Other)[] SpellingsOf(Type type) => Spellings.GetOrAdd(type, static type =>
    [
        .. from member in new StoredMember(type).Members
           let other = OtherSpellingOf(member)
           where other is not null
           select (member, other),
    ]);

    /// <summary>Whether an object lacks the field of a member, and has a value for it under the other name.</summary>
    public static bool StandsIn(BsonDocument owner, StoredMember member, string other) =>
        !owner.Contains(member.Name) && owner.TryGetValue(other, out var value)
        && (member.IsOpaque ? member.TryReload(value) is not null : Shapes.Fits(value, member.Shape));

    /// <summary>Whether a replace leaves the value of a member under its other name.</summary>
    public static bool KeepsOtherSpelling(StoredMember member) => member.FormerName is not null && !member.IsOpaque;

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

    /// <summary>The document with the names that the members of that type have now, and in their <see cref="LoadOrder"/>.</summary>
    public static byte[] Settle(byte[] bson, Type type)
    {
        var (names, needsChange) = InType.GetOrAdd(type, Describe);
        foreach (byte[] name in names) needsChange = needsChange || MayHave(bson, name);
        if (!needsChange) return bson;
        var document = RawBson.Decode(bson);
        Rename(document, type);
        return RawBson.Encode(document);
    }

    private static (byte[][] Names, bool HasOrder) Describe(Type type)
    {
        var contracts = In(type, []).ToList();
        var names = contracts.SelectMany(contract => SpellingsOf(contract.Type)).Select(own => own.Other).Distinct();
        return ([.. names.Select(name => Encoding.UTF8.GetBytes(name + '\0'))], contracts.Exists(own => LoadOrder.Of(own) is not null));
    }

    private static IEnumerable<JsonTypeInfo> In(Type type, HashSet<Type> seen)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (!seen.Add(type)) return [];
        var contract = Contracts.Writing.GetTypeInfo(type);
        var parts = contract.Properties.Where(HasContract).Select(member => member.PropertyType).Append(contract.ElementType)
            .Concat(contract.PolymorphismOptions?.DerivedTypes.Select(kind => kind.DerivedType) ?? []).OfType<Type>();
        return parts.SelectMany(part => In(part, seen)).Prepend(contract);
    }

    /// <summary>The name of a field follows its type, so the end of a longer name does not count.</summary>
    private static bool MayHave(ReadOnlySpan<byte> bson, byte[] name)
    {
        for (int at; (at = bson[1..].IndexOf(name)) >= 0; bson = bson[(at + name.Length)..])
            if (bson[at] is > 0 and <= (byte)BsonType.Decimal128) return true;
        return false;
    }

    private static bool HasContract(JsonPropertyInfo member) => member.CustomConverter is null && Contracts.IsStored(member);

    private static void Rename(BsonValue value, Type declared)
    {
        var type = Contracts.ContractOf(declared, value);
        if (type.ElementType is { } element)
            foreach (var part in (value as BsonDocument)?.Values ?? (value as BsonArray)?.Values ?? []) Rename(part, element);
        if (value is not BsonDocument document) return;
        foreach (var (member, other) in SpellingsOf(type.Type))
            if (StandsIn(document, member, other)) TakeOver(document, other, member.Name);
        LoadOrder.Of(type)?.Apply(document);

        foreach (var member in type.Properties.Where(HasContract))
            if (document.TryGetValue(member.Name, out var own)) Rename(own, member.PropertyType);
    }
}
