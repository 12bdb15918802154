using System.Text;
using MongoDB.Bson;

namespace Cluster.Buckets;

internal static class FilterParser
{
    public static AndFilter Parse(BsonDocument? filter, int depth = 1)
    {
        RawBson.CheckDepth(depth);
        var parts = new List<Filter>();
        for (int i = 0; i < filter?.ElementCount; i++)
        {
            var (name, value) = (filter.GetElement(i).Name, filter[i]);
            if (name == "$and") parts.AddRange(Branches(name, value, depth).SelectMany(branch => branch.Parts));
            else if (name == "$or") parts.Add(new OrFilter(Branches(name, value, depth)));
            else if (name == "$nor") parts.Add(new NotFilter(new OrFilter(Branches(name, value, depth))));
            else if (name.StartsWith('$')) throw BucketException.Invalid($"unknown operator {name}; expected a field, $and, $or or $nor");
            else AddField(parts, FieldPath.Parse(name), value);
        }

        return new AndFilter(parts);
    }

    private static void AddField(List<Filter> parts, FieldPath path, BsonValue value)
    {
        if (value is not BsonDocument operators || !operators.Names.Any(name => name.StartsWith('$')))
        {
            CheckIsData(path, value, 0);
            parts.Add(Parse(path, "$eq", value));
            return;
        }

        foreach (var element in operators)
        {
            parts.Add(Parse(path, element.Name, element.Value));
            if (element.Name != "$eq") CheckIsData(path, element.Value, 0);
        }
    }

    /// <summary>Syntax that is compared as a value equals nothing, so its negation would match every document.</summary>
    private static void CheckIsData(FieldPath path, BsonValue value, int depth)
    {
        RawBson.CheckDepth(depth);
        if (value.IsBsonRegularExpression) throw BucketException.Invalid("patterns are not supported; use $startsWith or $endsWith");
        if (value is BsonDocument { ElementCount: > 0 } inner && inner.Names.All(name => name is ['$', ..] and not "$ref"))
            throw BucketException.Invalid($"{inner.GetElement(0).Name} is not supported inside a value for {path.Text}; for data, use $eq");
        foreach (var part in (value as BsonDocument)?.Values ?? (value as BsonArray)?.Values ?? []) CheckIsData(path, part, depth + 1);
    }

    private static AndFilter[] Branches(string name, BsonValue value, int depth) => value is BsonArray { Count: > 0 } branches
        ? [.. branches.Select(branch => Parse(JsonInput.AsDocument(branch, $"each element of {name}"), depth + 1))]
        : throw BucketException.Invalid($"{name} needs an array of at least one filter");

    private static Filter Parse(FieldPath path, string name, BsonValue operand)
    {
        switch (name)
        {
            case "$eq": return IntervalFilter.AnyOf(path, [operand]);
            case "$ne": return new NotFilter(Parse(path, "$eq", operand));
            case "$lt" or "$lte":
                byte[] high = KeyBuffer.Encode(operand);
                return new IntervalFilter(path, new KeyInterval(high[..1], true, high, name == "$lte"));
            case "$gt" or "$gte":
                byte[] low = KeyBuffer.Encode(operand);
                return new IntervalFilter(path, new KeyInterval(low, name == "$gte", low[..1], true));
            case "$in" or "$nin":
                var points = IntervalFilter.AnyOf(path, operand as BsonArray ?? throw Needs("an array"));
                return name == "$in" ? points : new NotFilter(points);
            case "$between":
                return KeysOf(operand) is [var from, var to] && from[0] == to[0]
                    ? new IntervalFilter(path, new KeyInterval(from, false, to, false))
                    : throw Needs("an array of two values of one type");
            case "$startsWith" or "$endsWith" when !operand.IsString: throw Needs("a string");
            case "$startsWith": return new IntervalFilter(path, KeyInterval.Prefix(KeyBuffer.Encode(operand)[..^KeyBuffer.TerminatorSize]));
            case "$endsWith": return new SuffixFilter(path, Encoding.UTF8.GetBytes(operand.AsString));
            case "$exists" or "$notExists":
                if (!operand.IsBoolean && !operand.IsNumeric) throw Needs("true or false");
                return operand.ToBoolean() == (name == "$exists") ? new ExistsFilter(path) : new NotFilter(new ExistsFilter(path));
            default:
                throw BucketException.Invalid($"unknown operator {name} for {path.Text}; expected $eq, $ne, $lt, $lte, $gt, $gte, $in, "
                    + "$nin, $between, $startsWith, $endsWith, $exists or $notExists");
        }

        BucketException Needs(string what) => BucketException.Invalid($"{name} for {path.Text} needs {what}");
    }

    private static List<byte[]>? KeysOf(BsonValue operand) => (operand as BsonArray)?.Select(KeyBuffer.Encode).ToList();
}
