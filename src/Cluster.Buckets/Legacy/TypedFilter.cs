using System.Linq.Expressions;
using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Patterns;
using MongoDB.Bson;
using static System.Linq.Expressions.ExpressionType;
using static Cluster.Buckets.Legacy.ExpressionValues;
using static Cluster.Buckets.Legacy.MemberConditions;

namespace Cluster.Buckets.Legacy;

/// <summary>
/// Translates a C# condition on one parameter into a filter, or refuses it. A part becomes plain operators, which indexes serve, or else
/// a <see cref="Computation"/>.
/// </summary>
internal sealed class TypedFilter(LambdaExpression lambda, StoredMember root, WriteChecks writes)
{
    private bool _restsOnDefaults;

    /// <summary>An object also loads from a name in another case, or a value of another type. These refuse such a document.</summary>
    private BsonDocument Checks { get; init; } = [];

    /// <summary>An odd number of negations is around the part that is being translated.</summary>
    private bool IsNegated { get; set; }

    private bool IsStrict => root.Contracts.Mapping.IsStrict;

    public static BucketQuery Of(ClassMap map, LambdaExpression test)
    {
        var writes = new WriteChecks(test, map);
        var translator = new TypedFilter(test, map.Root, writes);
        var filter = translator.Translate(test.Body);
        if (translator.Checks.ElementCount > 0) filter = Join("$and", filter, translator.Checks);
        if (map.Marker is { } marker) filter = Join("$and", marker.Filter(map), filter);
        if (translator._restsOnDefaults && !(translator.IsStrict && map.Marker is not null))
            filter = Join("$and", filter, IsOfType(map.Root));
        if (map.Contracts.Mapping.IsOf030) return new(filter) { Class = map };
        return new(writes.Filter is { } check ? Join("$and", filter, Riders.Of(Riders.OnWrite, check)) : filter) { Class = map };
    }

    private BsonDocument Translate(Expression test) => test switch
    {
        _ when IsConstant(test) => Always((bool)Evaluate(test)!),
        UnaryExpression { NodeType: Not, Method: null } not => TranslateNot(not.Operand),
        BinaryExpression { NodeType: AndAlso or And or OrElse or Or, Method: null } both => Combine(both, both.NodeType is AndAlso or And),
        _ => root.Class is null ? ToOperators(test) : TranslatePart(test),
    };

    private BsonDocument Negated(Func<BsonDocument> translate)
    {
        IsNegated = !IsNegated;
        var filter = Negate(translate());
        IsNegated = !IsNegated;
        return filter;
    }

    private BsonDocument TranslateNot(Expression test)
    {
        var filter = Negated(() => Translate(test));
        return IsStrict && root.Class is not null && new Places(lambda, root).Find(test) is { } flag
            ? filter.Add(FilterParser.OnInsert, new BsonDocument(flag.Path, flag.Store([false])[0]))
            : filter;
    }

    private BsonDocument TranslatePart(Expression test)
    {
        var part = new TypedFilter(lambda, root, writes) { IsNegated = IsNegated };
        BsonDocument filter;
        try
        {
            filter = part.ToOperators(test);
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            if (new RecordEquality(root.Contracts, lambda.Parameters[0]).Visit(test) is var plain && plain != test) return Translate(plain);
            _restsOnDefaults = true;
            writes.Visit(test);
            return new(Computation.Operator, new TypedComputation(lambda, root).Of(test));
        }

        if (IsStrict) writes.Visit(test);
        _restsOnDefaults |= part._restsOnDefaults;
        if (part.Checks.ElementCount == 0) return filter;
        if (IsStrict) return Join("$and", part.Checks, filter);
        // At the end of the filter, they see only its matches.
        foreach (var check in part.Checks) Checks.Set(check.Name, ChecksOf(check.Name).Merge(check.Value.AsBsonDocument));
        return filter;
    }

    private BsonDocument ToOperators(Expression test) => test switch
    {
        TypeBinaryExpression { NodeType: TypeIs } kind when Locate(kind.Expression) is var member
            && TypeMarker.In(member.Contract, kind.TypeOperand) is { } marker && kind.TypeOperand != member.Type => member.Is(marker),
        BinaryExpression { NodeType: Equal or NotEqual or LessThan or LessThanOrEqual or GreaterThan or GreaterThanOrEqual } pair =>
            Compare(pair.Left, pair.NodeType, pair.Right),
        MemberExpression { Member.Name: "HasValue", Expression: { } owner } when IsNullable(owner) => Negate(IsOneOf(owner, [null])),
        MethodCallExpression { Method.Name: not "get_Item" } call => TranslateCall(call),
        _ => IsOneOf(test, [true]),
    };

    private StoredMember Locate(Expression place)
    {
        var member = new Places(lambda, root with { IsNegated = IsNegated }).Locate(place);
        foreach (var step in member.Steps.Where(step => step.IgnoresCase)) Check(step, NameCheck.Operator, true);
        if (!IsStrict || member.Steps is not [var first, ..]) return member;
        _restsOnDefaults |= !first.Default().IsBsonNull;
        if (first.CheckComputed() is { } check) Checks["$or"] = check["$or"];
        return member;
    }

    private BsonDocument ChecksOf(string path) => Checks.GetValue(path, new BsonDocument()).AsBsonDocument;

    private void Check(StoredMember member, string name, BsonValue operand)
    {
        if (member.FullPath is [_, ..] path) Checks[path] = ChecksOf(path).Set(name, operand);
    }

    private BsonArray Store(StoredMember member, Expression place, object?[] values)
    {
        for (int i = 0; i < values.Length; i++)
        {
            if (values[i] is double.NaN or float.NaN) throw Refuse(place, "nothing compares with NaN");
            if (values[i] is not null && member.Kind != JsonTypeInfoKind.None) throw Refuse(place, "compare its members or elements");
            if (!TryNarrow(ref values[i], member.ValueType)) throw Refuse(place, $"{values[i]} is not a {member.ValueType.Name}");
        }

        var stored = member.Store(values);
        if (member.HasOneType && stored.FirstOrDefault(value => !value.IsBsonNull) is { } sample) Check(member, TypeCheck.Operator, sample);
        return stored;
    }

    /// <summary>As in C#, the right side is not evaluated if the left decides.</summary>
    private BsonDocument Combine(BinaryExpression both, bool needsBoth)
    {
        var left = Translate(both.Left);
        if (left == Always(!needsBoth)) return left;
        return left == Always(needsBoth) ? Translate(both.Right) : Join(needsBoth ? "$and" : "$or", left, Translate(both.Right));
    }

    private BsonDocument IsOneOf(Expression place, object?[] values)
    {
        var member = Locate(place);
        var stored = Store(member, place, values);
        if (member.Id is not null && stored.Any(IdMember.IsUnset)) writes.AddUnsetId(member);
        return member.IsAnyOf(stored);
    }

    private BsonDocument Compare(Expression place, ExpressionType relation, Expression other)
    {
        if (relation == NotEqual) return Negated(() => Compare(place, Equal, other));
        bool isBelow = relation is LessThan or LessThanOrEqual, isStrict = relation is LessThan or GreaterThan;
        if (IsConstant(place)) (place, other, isBelow) = (other, place, !isBelow);
        object? value = ValueOf(other);
        if (CountedBy(place) is { } list && value is int count and >= 0 and < int.MaxValue)
        {
            if (relation == Equal) return list.Has("$size", count);
            return list.Item(isBelow == isStrict ? count - 1 : count)?.Has("$exists", !isBelow) ?? Always(!isBelow);
        }

        if (relation == Equal) return IsOneOf(place, [value]);
        var member = Locate(place);
        if (value is null) return Always(false);
        var bound = Store(member, place, [value])[0];
        bool isOrdered = bound is { IsNumeric: true } or BsonDateTime or BsonObjectId || value is DateOnly or TimeOnly;
        if (!isOrdered || member.HasOwnConverter) throw Refuse(place, "its stored form does not have the order of its values");
        var condition = new BsonDocument((isBelow ? "$lt" : "$gt") + (isStrict ? "" : "e"), bound);
        return member.Has(condition.Add("$gte", double.NegativeInfinity, isBelow && value is double or float)); // leaves out NaN
    }

    private StoredMember? CountedBy(Expression count) => Unwrap(count) switch
    {
        UnaryExpression { NodeType: ArrayLength } length => Locate(length.Operand),
        MemberExpression { Member.Name: "Count" or "Length", Expression: { } owner } => Locate(owner),
        MethodCallExpression { Method.Name: "Count", Arguments: [var owner] } call when IsOfFramework(call.Method.DeclaringType) =>
            Locate(owner),
        _ => null,
    } is { Kind: JsonTypeInfoKind.Enumerable } list ? list : null;

    private BsonDocument TranslateCall(MethodCallExpression call)
    {
        Expression[] inputs = call.Object is null ? [.. call.Arguments] : [call.Object, .. call.Arguments];
        if (call.Method.DeclaringType == typeof(string)) return TranslateText(call, inputs);
        if (inputs is [_, _, ConstantExpression { Value: null }]) inputs = inputs[..2]; // the default comparer
        switch (IsOfFramework(call.Method.DeclaringType) ? call.Method.Name : null, inputs)
        {
            case ("Equals", [var left, var right]): return Compare(left, Equal, right);
            case ("Contains", [var values, var place]) when IsConstant(values): return IsOneOf(place, ValuesOf(Unwrap(values)));
            case ("Contains", [var list, var value]):
                return Any(list, element => element.IsAnyOf(Store(element, list, [ValueOf(value)])));
            case ("ContainsKey", [var map, var key]) when Locate(map).Item(ValueOf(key)) is { } entry: return entry.Has("$exists", true);
            case ("Any", [var list]): return Any(list, _ => []);
            case ("Any" or "Exists", [var list, LambdaExpression test]): return Any(list, element => Inner(test, element));
            case ("All" or "TrueForAll", [var list, LambdaExpression test]):
                return Negated(() => Any(list, element => Negated(() => Inner(test, element))));
            default: throw Refuse(call, "that method has no filter");
        }

        BsonDocument Inner(LambdaExpression test, StoredMember element) =>
            new TypedFilter(test, element, writes) { Checks = Checks, IsNegated = IsNegated }.Translate(test.Body);
    }

    private BsonDocument Any(Expression place, Func<StoredMember, BsonDocument> test) =>
        Locate(place) is { Kind: JsonTypeInfoKind.Enumerable } list
            ? list.Has("$any", test(list.Element()))
            : throw Refuse(place, "it is not stored as an array");

    private BsonDocument TranslateText(MethodCallExpression call, Expression[] inputs)
    {
        string name = call.Method.Name;
        if (name == "IsNullOrEmpty") return IsOneOf(inputs[0], [null, ""]);
        if (name is not ("Equals" or "StartsWith" or "EndsWith" or "Contains")) throw Refuse(call, "that method has no filter");
        bool ignoresCase = inputs.Length > 2 && IgnoresCase(inputs[2]);
        var (place, other) = name == "Equals" && IsConstant(inputs[0]) ? (inputs[1], inputs[0]) : (inputs[0], inputs[1]);
        if (name == "Equals" && !ignoresCase) return Compare(place, Equal, other);
        var member = Locate(place);
        if (member.HasOwnConverter || (IsStrict && member.MayBeObjectId)) throw Refuse(place, "a converter changes its text");
        string text = ValueOf(other)?.ToString() ?? throw Refuse(call, "the text is null");
        if (member.HasOneType) Check(member, TypeCheck.Operator, "");
        if (!ignoresCase && name != "Contains") return member.Has(name == "StartsWith" ? "$startsWith" : "$endsWith", text);
        var (start, end) = (name is "Equals" or "StartsWith" ? "^" : "", name is "Equals" or "EndsWith" ? @"\z" : "");
        return member.Has(new BsonDocument { { "$regex", start + PatternParser.Escape(text) + end }, { "$options", "i", ignoresCase } });
    }
}
