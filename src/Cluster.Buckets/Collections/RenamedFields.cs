using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>A replace may store Mail as mail. A unique index on Mail keeps the key by a rule of <see cref="LoadedKeys"/>.</summary>
internal static class RenamedFields
{
    /// <summary>The rules for the fields of a stored document that this class saves in their other spelling.</summary>
    public static BsonDocument RulesFor(StoredMember root, BsonDocument stored)
    {
        var rules = new BsonDocument();
        Add(rules, root, stored, "");
        return rules;
    }

    private static void Add(BsonDocument rules, StoredMember place, BsonValue stored, string prefix)
    {
        if (place.Kind == JsonTypeInfoKind.Enumerable && stored is BsonArray items)
            foreach (var item in items) Add(rules, place.Element, item, prefix);
        if (place.Kind != JsonTypeInfoKind.Object || stored is not BsonDocument fields) return;
        var known = KnownFields.Of(place, fields);
        foreach (var field in fields)
        {
            if (known.ReaderOf(field.Name, fields) is not { HasPlainName: true } member) continue;
            if (field.Name != member.Name && !FormerNames.KeepsOtherSpelling(member))
                rules[prefix + field.Name] = new BsonDocument { [LoadedKeys.Former] = member.Name, [LoadedKeys.Shape] = member.Shape };
            if (member.Kind != JsonTypeInfoKind.None) Add(rules, member, field.Value, $"{prefix}{field.Name}.");
        }
    }
}
