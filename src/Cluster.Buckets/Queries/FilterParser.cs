using System.Text;
using System.Text.RegularExpressions;
using Cluster.Buckets.Patterns;
using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>Compiles the conditions of one query or update. It adds the intervals that a condition implies, for the planner.</summary>
/// <param name="isVersion1">Compare fractions, and missing fields in arrays, as release 0.2.0 did.</param>
internal sealed class FilterParser(bool isVersion1 = false)
{
    /// <summary>Names the element inside $any.</summary>
    public const string This = "$this";

    /// <summary>Matches everything, and gives fields to the document that an upsert inserts.</summary>
    public const string OnInsert = "$onInsert";

    /// <summary>Has conditions on fields whose names begin with $, such as a type marker.</summary>
    public const string Field = "$field";

    /// <summary>What one of .NET's patterns counts for in the limit of a query's patterns, besides its length.</summary>
    private const int RegexSize = 2000;

    private static readonly string[] Operators = ("$eq $ne $lt $lte $gt $gte $in $nin $between $startsWith $endsWith $regex $options "
        + "$exists $notExists $not $all $size $elemMatch $any $and $or $nor $mod").Split(' ');

    private int _patternSize;

    /// <summary>Whether the value tests one value, as opposed to being data or a filter of a document.</summary>
    public static bool IsCondition(BsonValue value) =>
        value is BsonDocument { ElementCount: > 0 } parts && parts.GetElement(0).Name is ['$', ..] and not ("$and" or "$or" or "$nor");

    public AndFilter Parse(BsonDocument? filter, int depth = 1, bool hasThis = false)
    {
        RawBson.CheckDepth(depth);
        var parts = new List<Filter>();
        for (int i = 0; i < filter?.ElementCount; i++)
        {
            var (name, value) = (filter.GetElement(i).Name, filter[i]);
            if (name == "$and") parts.AddRange(Branches(name, value, depth, hasThis).SelectMany(branch => branch.Parts));
            else if (Riders.Read(filter.GetElement(i)) is { } rider) parts.AddRange(ParseRider(rider));
            else if (name == "$or") parts.Add(new OrFilter(Branches(name, value, depth, hasThis)));
            else if (name == "$nor") parts.Add(new NotFilter(new OrFilter(Branches(name, value, depth, hasThis))));
            else if (name == OnInsert) JsonInput.AsDocument(value, name);
            else if (name == Computation.Operator) parts.Add(new ComputedFilter(new Computation(value, this)));
            else if (name == SortDefaults.Operator) parts.Add(new SortDefaults(JsonInput.AsDocument(value, name), this));
            else if (name == Field)
                parts.AddRange(JsonInput.AsDocument(value, name).Select(own => ParseField(FieldPath.ParseAny(own.Name), own.Value, depth)));
            else if (name == This && hasThis) parts.AddRange(ParseField(FieldPath.Self, value, depth).Parts);
            else if (name.StartsWith('$')) throw BucketException.Unknown($"operator {name}; expected a field, $and, $or or $nor");
            else parts.AddRange(ParseField(FieldPath.Parse(name), value, depth).Parts);
        }

        return new AndFilter(parts);
    }

    public AndFilter ParseField(FieldPath path, BsonValue value, int depth)
    {
        RawBson.CheckDepth(depth);
        if (value is not BsonDocument operators || !operators.Names.Any(name => name.StartsWith('$'))) return ParseValue(path, value);
        var parts = new List<Filter>();
        foreach (var element in operators)
        {
            if (element.Name == "$options" && operators.Contains("$regex")) continue;
            var part = element.Name == "$regex"
                ? ParsePattern(path, element.Value, operators.GetValue("$options", ""))
                : ParseOperator(path, element.Name, element.Value, depth + 1);
            parts.AddRange((part as AndFilter)?.Parts ?? [part]);
        }

        return new AndFilter(parts);
    }

    /// <summary>A pattern of a typed filter, in .NET's syntax.</summary>
    public Regex ParseRegex(string pattern, RegexOptions options) => (_patternSize += RegexSize + pattern.Length) <= PatternParser.SizeMax
        ? new(pattern, options | RegexOptions.NonBacktracking | RegexOptions.CultureInvariant, TimeSpan.FromSeconds(10))
        : throw BucketException.Invalid("the query has too many patterns, or too long ones");

    /// <summary>Syntax that is compared as a value equals nothing, so its negation would match every document.</summary>
    private static BsonValue Data(FieldPath path, BsonValue value, int depth = 0)
    {
        RawBson.CheckDepth(depth);
        if (value.IsBsonRegularExpression)
            throw BucketException.Invalid($"a pattern for {path} must stand alone, or in $regex, $not, $in, $nin or $all");
        if (value is BsonDocument { ElementCount: > 0 } inner && inner.Names.All(Operators.Contains))
            throw BucketException.Invalid($"{inner.GetElement(0).Name} is not supported inside a value for {path}; for data, use $eq");
        foreach (var part in (value as BsonDocument)?.Values ?? (value as BsonArray)?.Values ?? []) Data(path, part, depth + 1);
        return value;
    }

    private static AndFilter Elements(FieldPath path, AndFilter test, bool asDocuments) => new(
    [
        new ElementFilter(path, test, asDocuments),
        .. from part in test.Parts.OfType<IntervalFilter>()
           where path != FieldPath.Self && !part.MatchesNull && part.Path.Text is not [>= '0' and <= '9', ..]
           select part.At(part.Path == FieldPath.Self ? path : new FieldPath($"{path.Text}.{part.Path.Text}")),
    ]);

    private static KeyInterval Beginning(string text) => KeyInterval.Prefix(KeyBuffer.Encode(text)[..^KeyBuffer.TerminatorSize]);

    private static IEnumerable<Filter> ParseRider(BsonDocument rider)
    {
        if (rider.Names.FirstOrDefault(kind => kind is not (Riders.Shaped or Riders.Fits or Riders.Takes)) is { } other)
            throw BucketException.Unknown($"rider {other}; expected {Riders.Shaped}, {Riders.Fits} or {Riders.Takes}");
        var shapes = rider.GetValue(Riders.Shaped, null) as BsonDocument ?? [];
        return shapes.Select(own => new ShapeFilter(FieldPath.Parse(own.Name), own.Value));
    }

    private AndFilter[] Branches(string name, BsonValue value, int depth, bool hasThis) => value is BsonArray { Count: > 0 } branches
        ? [.. branches.Select(branch => Parse(JsonInput.AsDocument(branch, $"each element of {name}"), depth + 1, hasThis))]
        : throw BucketException.Invalid($"{name} needs an array of at least one filter");

    /// <summary>Whether the value stands for all numbers to which it is the nearest double.</summary>
    private bool IsRounded(BsonValue value) => isVersion1 && value is BsonDouble number && Math.Abs(number.Value % 1) > 0;

    private byte[] BoundOf(BsonValue value) =>
        IsRounded(value) ? KeyInterval.Point(KeyBuffer.Encode(value)).Widen().Low : KeyBuffer.Encode(value);

    private AndFilter AnyOf(FieldPath path, BsonValue[] values)
    {
        var points = IntervalFilter.AnyOf(path, values);
        if (!isVersion1) return new([points]);
        AndFilter exact = new(points.MatchesNull ? [points, new PresentFilter(points)] : [points]);
        var near = values.Where(IsRounded)
            .Select(own => new AndFilter([new IntervalFilter(path, KeyInterval.Prefix(BoundOf(own)))])).ToList();
        return near is [] ? exact : values is [_] ? near[0] : new([new OrFilter([exact, .. near])]);
    }

    private AndFilter ParseValue(FieldPath path, BsonValue value) =>
        value.IsBsonRegularExpression ? ParsePattern(path, value, "") : AnyOf(path, [Data(path, value)]);

    private AndFilter ParsePattern(FieldPath path, BsonValue value, BsonValue flags)
    {
        var (text, options) = (value, flags) switch
        {
            (BsonString source, BsonString given) => (source.Value, given.Value),
            (BsonRegularExpression own, BsonString given) when own.Options == "" || given == "" => (own.Pattern, own.Options + given.Value),
            _ => throw BucketException.Invalid($"$regex for {path} needs a string or a pattern, and at most one string of options"),
        };
        var pattern = new PatternParser(text, options, PatternParser.SizeMax - _patternSize).Parse();
        _patternSize += text.Length + pattern.Size;
        byte[] stored = Encoding.UTF8.GetBytes($"{text}\0{options}\0");
        var filter = new PatternFilter(path, pattern, stored);
        if (PatternParser.PrefixOf(text, options) is not [_, ..] prefix) return new([filter]);
        var itself = KeyInterval.Point(KeyBuffer.Encode(new RawValue(BsonType.RegularExpression, stored)).ToArray());
        return new([filter, new IntervalFilter(path, Beginning(prefix), itself)]);
    }

    private Filter ParseOperator(FieldPath path, string name, BsonValue operand, int depth)
    {
        switch (name)
        {
            case "$eq": return AnyOf(path, [operand]);
            case "$ne": return new NotFilter(AnyOf(path, [Data(path, operand)]));
            case "$lt" or "$lte":
                byte[] high = BoundOf(Data(path, operand));
                return new IntervalFilter(path, new KeyInterval(high[..1], true, high, name == "$lte"));
            case "$gt" or "$gte":
                byte[] low = BoundOf(Data(path, operand));
                return new IntervalFilter(path, new KeyInterval(low, name == "$gte", low[..1], true));
            case "$in" or "$nin" or "$all" when !operand.IsBsonArray: throw Needs("an array");
            case "$in": return ParseAnyOf(path, operand.AsBsonArray);
            case "$nin": return new NotFilter(ParseAnyOf(path, operand.AsBsonArray));
            case "$all": return ParseAllOf(path, operand.AsBsonArray, depth);
            case "$between":
                return (Data(path, operand) as BsonArray)?.Select(BoundOf).ToList() is [var from, var to] && from[0] == to[0]
                    ? new IntervalFilter(path, new KeyInterval(from, false, to, false))
                    : throw Needs("an array of two values of one type");
            case "$startsWith" or "$endsWith" when !operand.IsString: throw Needs("a string");
            case "$startsWith": return new IntervalFilter(path, Beginning(operand.AsString));
            case "$endsWith": return new SuffixFilter(path, Encoding.UTF8.GetBytes(operand.AsString));
            case "$exists" or "$notExists":
                if (!operand.IsBoolean && !operand.IsNumeric) throw Needs("true or false");
                return operand.ToBoolean() == (name == "$exists") ? new ExistsFilter(path) : new NotFilter(new ExistsFilter(path));
            case "$not" when !IsCondition(operand) && !operand.IsBsonRegularExpression: throw Needs("operators or a pattern");
            case "$not": return new NotFilter(ParseField(path, operand, depth));
            case "$size": return new SizeFilter(path, ExactNumber.Whole(operand) is >= 0 and var size ? size : throw Needs("a count"));
            case "$elemMatch" or "$any" when !operand.IsBsonDocument: throw Needs("an object");
            case "$elemMatch" when IsCondition(operand):
                return Elements(path, ParseField(FieldPath.Self, operand, depth), asDocuments: false);
            case "$elemMatch": return Elements(path, Parse(operand.AsBsonDocument, depth), asDocuments: true);
            case "$any": return Elements(path, Parse(operand.AsBsonDocument, depth, hasThis: true), asDocuments: false);
            case TypeCheck.Operator: return new TypeCheck(path, operand);
            case "$options": throw Needs("$regex");
            default:
                throw BucketException.Unknown($"operator {name} for {path}; expected $eq, $ne, $lt, $lte, $gt, $gte, $in, $nin, "
                    + "$between, $startsWith, $endsWith, $regex, $exists, $notExists, $not, $all, $size, $elemMatch or $any");
        }

        BucketException Needs(string what) => BucketException.Invalid($"{name} for {path} needs {what}");
    }

    private Filter ParseAnyOf(FieldPath path, BsonArray values)
    {
        var points = AnyOf(path, [.. from value in values where !value.IsBsonRegularExpression select Data(path, value)]);
        AndFilter[] patterns = [.. values.OfType<BsonRegularExpression>().Select(pattern => ParseValue(path, pattern))];
        return patterns is [] ? points : new OrFilter([points, .. patterns]);
    }

    private Filter ParseAllOf(FieldPath path, BsonArray values, int depth)
    {
        if (values.Count == 0) return IntervalFilter.AnyOf(path, []);
        bool areTests = values.All(value => value is BsonDocument { ElementCount: 1 } test && test.Contains("$elemMatch"));
        return new AndFilter([.. values.SelectMany(value => (areTests ? ParseField(path, value, depth) : ParseValue(path, value)).Parts)]);
    }
}
