using System.Linq.Expressions;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Patterns;
using MongoDB.Bson;
using static System.Linq.Expressions.ExpressionType;
using static Cluster.Buckets.Typed.ExpressionValues;
using static Cluster.Buckets.Typed.MemberConditions;

namespace Cluster.Buckets.Typed;

/// <summary>
/// Translates a C# condition on one parameter into a filter, or refuses it. A part becomes plain operators, which indexes serve, if the
/// stored values are known to compare as the loaded ones do. Any other becomes a <see cref="Computation"/>. A part that only
/// the loaded objects can decide is left out, so that the filter finds all candidates.
/// </summary>
/// <param name="forms">What the plain operators of the current part assume of the stored values.</param>
internal sealed class TypedFilter(LambdaExpression lambda, StoredMember root, AssumedForms forms)
{
    /// <summary>Those of the condition that is being translated.</summary>
    private readonly List<BsonDocument> _castChecks = [];

    /// <summary>The current part lies below an odd number of negations.</summary>
    private bool _isNegated;

    private bool _isExact = true;

    /// <summary>A filter that is not exact has all matches, and others too.</summary>
    public static (BsonDocument Filter, bool IsExact) Of(StoredMember root, LambdaExpression test)
    {
        var translator = new TypedFilter(test, root, new());
        var filter = translator.Translate(Chains.Balanced(test.Body));
        return (filter, translator._isExact);
    }

    private static bool IsFlag(Expression test) => test is MemberExpression { Expression: ParameterExpression };

    /// <summary>The operands of a call of Compare or CompareTo that names no comparison; otherwise null.</summary>
    private static Expression[]? ComparedTexts(Expression value) =>
        value is MethodCallExpression { Method.Name: "Compare" or "CompareTo" } call && call.Method.DeclaringType == typeof(string)
        && InputsOf(call) is [var first, var second] inputs && first.Type == second.Type
            ? inputs
            : null;

    /// <summary>A pattern that ignores case takes more for equal than .NET does, such as the Kelvin sign for a k.</summary>
    private static string InAnyCase(string ascii) => string.Concat(ascii.Select(own =>
        char.IsAsciiLetter(own) ? $"[{char.ToLowerInvariant(own)}{char.ToUpperInvariant(own)}]" : PatternParser.Escape($"{own}")));

    private BsonDocument Translate(Expression test) => test switch
    {
        BinaryExpression chain when Chains.IsLink(chain) => Combine(chain),
        _ when IsConstant(test) => Always((bool)Evaluate(test)!),
        // An index serves the comparison with false, but no negation.
        UnaryExpression { NodeType: Not, Method: null } not when root.IsDocument && IsFlag(not.Operand) =>
            Translate(Expression.Equal(not.Operand, Expression.Constant(false))),
        UnaryExpression { NodeType: Not, Method: null } not => TranslateNegation(not.Operand),
        _ => root.IsDocument ? TranslatePart(test) : ToCheckedOperators(test),
    };

    /// <summary>As in C#, no operand is evaluated after one that decides.</summary>
    private BsonDocument Combine(BinaryExpression chain)
    {
        bool needsAll = chain.NodeType is AndAlso or And;
        var (neutral, decisive) = (Always(needsAll), Always(!needsAll));
        var parts = new List<BsonDocument>();
        foreach (var part in Chains.OperandsOf(chain).Select(Translate))
        {
            if (part == decisive) return decisive;
            if (part != neutral) parts.Add(part);
        }

        return parts switch { [] => neutral, [var only] => only, _ => Join(needsAll ? "$and" : "$or", [.. parts]) };
    }

    private BsonDocument TranslateNegation(Expression test)
    {
        _isNegated = !_isNegated;
        var filter = Translate(test);
        _isNegated = !_isNegated;
        return Negate(filter);
    }

    private BsonDocument TranslatePart(Expression test)
    {
        var assumed = new AssumedForms();
        BsonDocument filter;
        try
        {
            filter = assumed.Guard(new TypedFilter(lambda, root, assumed).ToCheckedOperators(test), () => Computed(test, assumed));
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            if (new RecordEquality(lambda.Parameters[0]).Visit(test) is var plain && plain != test) return Translate(plain);
            try
            {
                filter = Computed(test, assumed);
            }
            catch (BucketException) when (assumed.HidesEquality)
            {
                throw e; // It says why equal values cannot be found, which a computation does not know.
            }
        }

        _isExact &= assumed.IsExact;
        return assumed.IsExact ? assumed.Checked(filter) : Always(!_isNegated);
    }

    private BsonDocument Computed(Expression test, AssumedForms assumed)
    {
        var program = new TypedComputation(lambda, root, assumed.Named).Of(test);
        assumed.NeedsObjects |= assumed.Named.Exists(member => member.IsSet) || CultureRules.AreIn(program);
        return new(Computation.Operator, program);
    }

    /// <summary>A cast is checked just before its condition, so an earlier <c>is</c> guards it as in C#.</summary>
    private BsonDocument ToCheckedOperators(Expression test)
    {
        _castChecks.Clear();
        var filter = ToOperators(test);
        return _castChecks is [] ? filter : Join("$and", [.. _castChecks.Distinct(), filter]);
    }

    private BsonDocument ToOperators(Expression test) => test switch
    {
        TypeBinaryExpression { NodeType: TypeIs } kind => IsOfType(Locate(kind.Expression), kind),
        BinaryExpression { NodeType: Equal or NotEqual } pair when ComparesReferences(pair) => RefuseReferences(pair),
        BinaryExpression { NodeType: Equal or NotEqual or LessThan or LessThanOrEqual or GreaterThan or GreaterThanOrEqual } pair =>
            Compare(pair.Left, pair.NodeType, pair.Right),
        MemberExpression { Member.Name: "HasValue", Expression: { } owner } when IsNullable(owner) => Negate(IsOneOf(owner, [null])),
        MethodCallExpression { Method.Name: not "get_Item" } call => TranslateCall(call),
        _ => IsOneOf(test, [true]),
    };

    private BsonDocument RefuseReferences(BinaryExpression pair)
    {
        forms.HidesEquality = true;
        throw Refuse(pair, "C# compares it by reference; compare its members or elements");
    }

    private static BsonDocument IsOfType(StoredMember member, TypeBinaryExpression test)
    {
        if (member.Type.IsAssignableTo(test.TypeOperand))
            return member.IsDocument ? Always(true) : Negate(member.IsAnyOf([BsonNull.Value]));
        return member.Is(TypeMarker.In(member.Contract, test.TypeOperand) ?? throw Refuse(test, "its type does not list that subclass"));
    }

    private StoredMember Locate(Expression place)
    {
        var member = new Places(lambda, root).Locate(place);
        _castChecks.AddRange(member.CheckCasts());
        return Compared(member);
    }

    private StoredMember Compared(StoredMember member)
    {
        forms.Named.Add(member);
        return member.Compared;
    }

    private BsonDocument IsOneOf(Expression place, object?[] values)
    {
        var member = Locate(place);
        return member.IsAnyOf(FormsOf(member, place, values));
    }

    private BsonArray FormsOf(StoredMember member, Expression place, object?[] values)
    {
        if (Array.Exists(values, value => value is double.NaN or float.NaN)) throw Refuse(place, "nothing compares with NaN");
        if (member.HasOtherForms && member.ValueType.IsDefined(typeof(FlagsAttribute), inherit: false) && member.MayBeText)
            throw Refuse(place, "the names of flags may be stored in any order");
        forms.HidesEquality = member.Kind == JsonTypeInfoKind.None;
        var stored = new EqualForms(member, place).Of(values);
        forms.HidesEquality = false;
        if (Array.TrueForAll(values, value => value is null)) return stored;
        forms.ExpectOneOf(member, stored);
        forms.ExpectSpellings(member, stored);
        forms.NeedsObjects |= !member.IsKey && !PlainMembers.HasPlainEquality(member.Type);
        return stored;
    }

    private BsonDocument Compare(Expression place, ExpressionType relation, Expression other)
    {
        if (relation == NotEqual) return Negate(Compare(place, Equal, other));
        bool isBelow = relation is LessThan or LessThanOrEqual, isStrict = relation is LessThan or GreaterThan;
        if (IsConstant(place)) (place, other, isBelow) = (other, place, !isBelow);
        object? value = ValueOf(other);
        if (ComparedTexts(place) is [var first, var second] && value is 0 && relation != Equal)
            return CompareTexts(first, second, isBelow, isStrict, isStatic: ((MethodCallExpression)place).Object is null);
        if (CountedBy(place) is { } list && value is int count and >= 0 and < int.MaxValue)
        {
            forms.NeedsObjects |= list.IsSet;
            if (relation == Equal) return list.Has("$size", count);
            var reaches = list.Item(isBelow == isStrict ? count - 1 : count)?.Has("$exists", !isBelow) ?? Always(!isBelow);
            return Join("$and", reaches, Negate(list.IsAnyOf([BsonNull.Value])));
        }

        if (relation == Equal) return IsOneOf(place, [value]);
        var member = Locate(place);
        if (value is null) return Always(false);
        if (value is double.NaN or float.NaN || !TryNarrow(ref value, member.ValueType)) throw Refuse(place, $"it cannot be {value}");
        var bound = member.StoreOne(value);
        bool isOrdered = bound is { IsNumeric: true } or BsonObjectId || value is DateOnly or TimeOnly || member.IsTimeField;
        if (!isOrdered || member.HasOwnConverter || member.Kind != JsonTypeInfoKind.None)
            throw Refuse(place, "its stored form does not have the order of its values");
        forms.ExpectOneOf(member, [bound]);
        var condition = new BsonDocument(RelationOf(isBelow, isStrict), bound);
        return member.Has(condition.Add("$gte", double.NegativeInfinity, isBelow && value is double or float)); // leaves out NaN
    }

    private static string RelationOf(bool isBelow, bool isStrict) => (isBelow ? "$lt" : "$gt") + (isStrict ? "" : "e");

    /// <summary>In the order of a sort, so that an index serves paging by the last key. Null is below every text.</summary>
    private BsonDocument CompareTexts(Expression first, Expression second, bool isBelow, bool isStrict, bool isStatic)
    {
        bool isSwapped = IsConstant(first);
        var member = LocateText(isSwapped ? second : first);
        if (ValueOf(isSwapped ? first : second) is not string text) throw Refuse(first, "the text is null");
        if (!OrdinalOrder.IsSameFor(text)) throw Refuse(first, "stored texts have another order around that one");
        isBelow ^= isSwapped;
        var filter = member.Has(RelationOf(isBelow, isStrict), ExactConverters.Whole(text));
        return isBelow && (isStatic || isSwapped) ? Join("$or", filter, member.IsAnyOf([BsonNull.Value])) : filter;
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
        var inputs = InputsOf(call);
        if (EqualsOtherType(call)) return Always(false);
        if (call.Method.DeclaringType == typeof(string)) return TranslateText(call, inputs);
        if (inputs is [_, _, ConstantExpression { Value: null }]) inputs = inputs[..2]; // the default comparer
        switch (IsOfFramework(call.Method.DeclaringType) ? call.Method.Name : null, inputs)
        {
            case ("Equals", [var left, var right]): return Compare(left, Equal, right);
            case ("SequenceEqual", [var left, var right]): return IsConstant(left) ? HasBytes(right, left) : HasBytes(left, right);
            case ("Contains", [var values, var place]) when IsConstant(values): return IsOneOf(place, ValuesFor(place, Unwrap(values)));
            case ("Contains", [var list, var value]):
                return Any(list, element => Compared(element).IsAnyOf(FormsOf(element.Compared, list, [ValueOf(value)])));
            case ("ContainsKey", [var map, var key]) when Locate(map).Item(ValueOf(key)) is { } entry: return entry.Has("$exists", true);
            case ("Any", [var list]): return Any(list, _ => []);
            case ("Any" or "Exists", [var list, LambdaExpression test]): return Any(list, element => Inner(test, element));
            case ("All" or "TrueForAll", [var list, LambdaExpression test]):
                return Negate(Join("$or", Any(list, element => Negate(Inner(test, element))), IsOneOf(list, [null])));
            default: throw Refuse(call, "that method has no filter");
        }

        BsonDocument Inner(LambdaExpression test, StoredMember element) => new TypedFilter(test, element, forms).Translate(test.Body);
    }

    private BsonDocument HasBytes(Expression place, Expression other) =>
        Locate(place) is { HasOtherForms: false } member && member.Type == typeof(byte[]) && ValueOf(Unwrap(other)) is byte[] bytes
            ? member.IsAnyOf([member.StoreOne(bytes)])
            : throw Refuse(place, "only bytes compare as a sequence");

    private BsonDocument Any(Expression place, Func<StoredMember, BsonDocument> test) =>
        Locate(place) is { Kind: JsonTypeInfoKind.Enumerable } list
            ? list.Has("$any", test(list.Element))
            : throw Refuse(place, "it is not stored as an array");

    private StoredMember LocateText(Expression place)
    {
        var member = Locate(place);
        if (member.HasOwnConverter || member.Type != typeof(string)) throw Refuse(place, "it is not stored as its text");
        return member;
    }

    private BsonDocument TranslateText(MethodCallExpression call, Expression[] inputs)
    {
        string name = call.Method.Name;
        if (name == "IsNullOrEmpty") return IsOneOf(inputs[0], [null, ""]);
        if (name is not ("Equals" or "StartsWith" or "EndsWith" or "Contains")) throw Refuse(call, "that method has no filter");
        bool ignoresCase = inputs.Length > 2 && IgnoresCase(inputs[2]);
        var (place, other) = name == "Equals" && IsConstant(inputs[0]) ? (inputs[1], inputs[0]) : (inputs[0], inputs[1]);
        if (name == "Equals" && !ignoresCase)
            return place == call.Object && ValueOf(other) is null ? Always(false) : Compare(place, Equal, other);
        var member = LocateText(place);
        string text = ExactConverters.Whole(ValueOf(other)?.ToString() ?? throw Refuse(call, "the text is null"));
        if (!ignoresCase && name != "Contains") return member.Has(name == "StartsWith" ? "$startsWith" : "$endsWith", text);
        if (ignoresCase && !Ascii.IsValid(text)) throw Refuse(call, "only .NET knows the cases of that text");
        var (start, end) = (name is "Equals" or "StartsWith" ? "^" : "", name is "Equals" or "EndsWith" ? @"\z" : "");
        return member.Has("$regex", start + (ignoresCase ? InAnyCase(text) : PatternParser.Escape(text)) + end);
    }
}
