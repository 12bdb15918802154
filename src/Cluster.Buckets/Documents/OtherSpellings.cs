using System.Text;
using System.Text.Json;
using MongoDB.Bson;

namespace Cluster.Buckets.Documents;

/// <summary>
/// A class loads mail from Mail, and the other way round. So a unique index gets a rule of <see cref="LoadedKeys"/> with the first write
/// of the other spelling, whichever class makes it.
/// </summary>
internal static class OtherSpellings
{
    /// <summary>The rules for the fields of an index that a document has only in another spelling. Null if it has none.</summary>
    public static BsonDocument? RulesFor(StoredIndex index, ReadOnlySpan<byte> document)
    {
        BsonDocument? rules = null;
        foreach (var field in index.Fields) Add(ref rules, RawValue.Document(document), field.Path.Utf8, start: 0);
        return rules;
    }

    /// <param name="start">The offset in the path of the name that the owner should have.</param>
    private static void Add(ref BsonDocument? rules, RawValue owner, ReadOnlySpan<byte> path, int start)
    {
        if (owner.Type == BsonType.Array)
            foreach (var element in owner) Add(ref rules, element, path, start);
        if (owner.Type != BsonType.Document) return;
        int end = path[start..].IndexOf((byte)'.') is >= 0 and var dot ? start + dot : path.Length;
        var value = owner.Field(path[start..end]);
        if (!value.Exists && OtherIn(owner, path[start..end]) is { } other)
        {
            rules ??= [];
            rules[Encoding.UTF8.GetString(path[..end])] = new BsonDocument(LoadedKeys.Former, other);
            value = owner.Field(Encoding.UTF8.GetBytes(other));
        }

        if (value.Exists && end < path.Length) Add(ref rules, value, path, end + 1);
    }

    private static string? OtherIn(RawValue owner, ReadOnlySpan<byte> name)
    {
        foreach (var field in owner)
        {
            if (field.Name.Length != name.Length) continue;
            string own = Encoding.UTF8.GetString(name);
            string other = Encoding.UTF8.GetString(field.Name);
            if (JsonNamingPolicy.CamelCase.ConvertName(other) == own || JsonNamingPolicy.CamelCase.ConvertName(own) == other) return other;
        }

        return null;
    }
}
