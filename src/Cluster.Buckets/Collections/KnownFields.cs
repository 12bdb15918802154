using System.Collections.Concurrent;
using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>The fields of a stored object that one class writes or reads.</summary>
internal sealed class KnownFields
{
    private static readonly ConcurrentDictionary<Type, KnownFields> ByType = [];

    private readonly Dictionary<string, StoredMember> _members;

    /// <summary>Such as an old name with only a setter.</summary>
    private readonly HashSet<string> _onlyRead;

    private readonly bool _hasExtensionData;

    private KnownFields(Type type)
    {
        var owner = new StoredMember(type);
        var properties = owner.Contract.Properties;
        Type = type;
        _members = owner.Members.ToDictionary(member => member.Name);
        _onlyRead = [.. properties.Where(IsRead).Select(property => property.Name).Except(_members.Keys)];
        _hasExtensionData = properties.Any(property => property.IsExtensionData);
        Spellings = FormerNames.SpellingsOf(type);
    }

    public Type Type { get; }

    /// <inheritdoc cref="FormerNames.SpellingsOf"/>
    public (StoredMember Member, string Other)[] Spellings { get; }

    /// <summary>Those of the subclass that the object names, or else of the declared class.</summary>
    public static KnownFields Of(StoredMember place, BsonDocument value) =>
        ByType.GetOrAdd(Contracts.ContractOf(place.Type, value).Type, static type => new(type));

    public StoredMember? Member(string name) => _members.GetValueOrDefault(name);

    public bool Has(string name) => _hasExtensionData || _members.ContainsKey(name) || _onlyRead.Contains(name);

    /// <summary>The member that loads from this field of an object, under its own name or its former one.</summary>
    public StoredMember? ReaderOf(string name, BsonDocument owner) => Member(name) ?? Array.Find(
        Spellings, own => own.Other == name && FormerNames.StandsIn(owner, own.Member, name)).Member;

    private static bool IsRead(JsonPropertyInfo property) =>
        (property.Set is not null || property.AssociatedParameter is not null) && !MemberRules.IsIgnored(property);
}
