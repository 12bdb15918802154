using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>
/// Two versions of a class may store one member as mail and as Mail. If an update added its spelling beside the other, one of the two
/// values would be stale. So it first renames the field, as far as its own is missing and the value fits its member.
/// </summary>
/// <param name="filter">That of the update. A rider names the fields, each after those around it.</param>
internal sealed class Takeovers(BsonDocument? filter)
{
    private readonly (string[] Path, string Former, BsonValue Shape)[] _fields = filter is null
        ? []
        : [.. Riders.In(filter, Riders.Takes).SelectMany(rider => rider.Elements).Select(Parse)];

    public BsonDocument Apply(BsonDocument document)
    {
        foreach (var (path, former, shape) in _fields)
        {
            if (path.SkipLast(1).Aggregate((BsonValue?)document, DocumentUpdate.Child) is BsonDocument owner && !owner.Contains(path[^1])
                && owner.TryGetValue(former, out var value) && Shapes.Fits(value, shape))
                FormerNames.TakeOver(owner, former, path[^1]);
        }

        return document;
    }

    private static (string[] Path, string Former, BsonValue Shape) Parse(BsonElement field) =>
        field.Value is BsonDocument rule && rule.GetValue(LoadedKeys.Former, null) is BsonString former
            ? (FieldPath.Parse(field.Name).Names, former.Value, rule.GetValue(LoadedKeys.Shape, true))
            : throw BucketException.Invalid($"the rule for {field.Name} needs {LoadedKeys.Former}");
}
