using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>Finds the bounds that a computed condition gives to a computed field of an index. Every match lies within them.</summary>
internal static class ComputedBounds
{
    /// <summary>Null unless the test compares the result of the field's program with constants.</summary>
    public static IntervalFilter? Of(BsonValue test, BsonValue program, FieldPath field)
    {
        // A date is indexed by its ticks, as which its constants travel too.
        var compared = program is BsonArray and [BsonString { Value: "ticks" }, var date] ? date : program;
        if (test is not (BsonArray and [BsonString { Value: var name }, var left, var right])) return null;
        var condition = IndexDefinition.AreSame(compared, left) ? ConditionOf(name, right, isSwapped: false)
            : IndexDefinition.AreSame(compared, right) ? ConditionOf(name, left, isSwapped: true)
            : null;
        return condition is null ? null : new FilterParser().ParseField(field, condition, depth: 1).Parts[0] as IntervalFilter;
    }

    /// <param name="isSwapped">The operand comes before the field.</param>
    private static BsonDocument? ConditionOf(string function, BsonValue operand, bool isSwapped)
    {
        if (function == "Contains" && isSwapped && operand is BsonArray { Count: > 0 } list && list[0] == "list")
        {
            var values = list.Skip(1).Select(ConstantIn).ToList();
            return values.Contains(null) ? null : new("$in", new BsonArray(values));
        }

        return (function, ConstantIn(operand)) switch
        {
            ("Equal", { } value) => new("$eq", value),
            ("StartsWith", BsonString start) when !isSwapped => new("$startsWith", start),
            ("LessThan" or "LessThanOrEqual", { IsNumeric: true } bound) => new(isSwapped ? "$gte" : "$lte", bound),
            ("GreaterThan" or "GreaterThanOrEqual", { IsNumeric: true } bound) => new(isSwapped ? "$lte" : "$gte", bound),
            _ => null,
        };
    }

    private static BsonValue? ConstantIn(BsonValue program) =>
        program is BsonArray and [BsonString { Value: "value" }, _, var value and not (BsonDocument or BsonArray or BsonRegularExpression)]
            ? value
            : null;
}
