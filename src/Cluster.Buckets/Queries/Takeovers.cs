using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>
/// Two versions of a class may store one member as mail and as Mail. If an update added its spelling beside the other, one of the two
/// values would be stale. So it first renames the field, as far as its own is missing and the value fits its member.
/// Only the class with Mail can query both spellings, so its updates give the field its name back.
/// </summary>
/// <param name="filter">That of the update. A rider names the fields, each after those around it.</param>
internal sealed class Takeovers(BsonDocument? filter)
{
    /// <summary>In a rule: the field keeps its former name.</summary>
    public const string Keeps = "keeps";

    /// <summary>In a rule: the fields of that object which the updating class knows. Release 0.6.0 ignores them.</summary>
    public const string Known = "known";

    private readonly (string[] Path, HashSet<string> Known)[] _changed = filter is null ? [] :
    [
        .. from rule in Riders.In(filter, Riders.Takes).SelectMany(rider => rider.Elements)
           let known = (rule.Value as BsonDocument)?.GetValue(Known, null) as BsonArray
           where known is not null
           select (FieldPath.Parse(rule.Name).Names, known.Select(name => $"{name}").ToHashSet()),
    ];

    private readonly (string[] Path, string Former, BsonValue Shape, bool Keeps)[] _fields = filter is null
        ? []
        : [.. Riders.In(filter, Riders.Takes).SelectMany(rider => rider.Elements).Select(Parse)];

    public static void GiveBack(List<(BsonDocument Owner, string Name, string Former)>? borrowed)
    {
        foreach (var (owner, name, former) in borrowed ?? [])
            if (owner.Contains(name) && !owner.Contains(former)) FormerNames.TakeOver(owner, name, former);
    }

    /// <summary>
    /// A newer class may load a changed field and an unknown one into one member, as after a rename. The later field wins there, so the
    /// changed one goes behind all unknown ones.
    /// </summary>
    public void PutChangesLast(BsonDocument document)
    {
        foreach (var (path, known) in _changed)
        {
            if (path.SkipLast(1).Aggregate((BsonValue?)document, DocumentUpdate.Child) is not BsonDocument owner) continue;
            int position = owner.IndexOfName(path[^1]);
            if (position < 0 || owner.Names.Skip(position + 1).All(known.Contains)) continue;
            var changed = owner.GetElement(position);
            owner.RemoveAt(position);
            owner.Add(changed);
        }
    }

    public BsonDocument Apply(BsonDocument document)
    {
        Take(document);
        return document;
    }

    /// <summary>Returns the fields for <see cref="GiveBack"/>, or null.</summary>
    public List<(BsonDocument Owner, string Name, string Former)>? Take(BsonDocument document)
    {
        List<(BsonDocument, string, string)>? borrowed = null;
        foreach (var (path, former, shape, keeps) in _fields)
        {
            if (path.SkipLast(1).Aggregate((BsonValue?)document, DocumentUpdate.Child) is not BsonDocument owner) continue;
            if (owner.Contains(path[^1]) || !owner.TryGetValue(former, out var value) || !Shapes.Fits(value, shape)) continue;
            FormerNames.TakeOver(owner, former, path[^1]);
            if (keeps) (borrowed ??= []).Add((owner, path[^1], former));
        }

        return borrowed;
    }

    private static (string[] Path, string Former, BsonValue Shape, bool Keeps) Parse(BsonElement field) =>
        field.Value is BsonDocument rule && rule.GetValue(LoadedKeys.Former, null) is BsonString former
            ? (FieldPath.Parse(field.Name).Names, former.Value, rule.GetValue(LoadedKeys.Shape, true), rule.Contains(Keeps))
            : throw BucketException.Invalid($"the rule for {field.Name} needs {LoadedKeys.Former}");
}
