using System.Globalization;
using System.Linq.Expressions;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using MongoDB.Bson;
using static Cluster.Buckets.Legacy.ExpressionValues;

namespace Cluster.Buckets.Legacy;

/// <summary>Translates a C# expression into the program of a <see cref="Computation"/>, or refuses it.</summary>
internal sealed class TypedComputation(LambdaExpression lambda, StoredMember root)
{
    private static readonly Expression True = Expression.Constant(true), False = Expression.Constant(false);

    private readonly List<(ParameterExpression Parameter, StoredMember? Place)> _variables = [(lambda.Parameters[0], root)];

    /// <summary>Set inside an operation on days or local times, which takes a local constant by its digits.</summary>
    private bool _isByDigits;

    /// <summary>The stored value from which a member is loaded.</summary>
    public static BsonArray Stored(StoredMember member) => member.Parent is { } parent ? Get(Stored(parent), member) : ["var", 0];

    /// <summary>The type that stands for another in a computation; null if none does.</summary>
    public static string? NameOf(Type type) => Plain(type) switch
    {
        var small when Type.GetTypeCode(small) is >= TypeCode.SByte and <= TypeCode.UInt16 => nameof(Int32),
        var date when date == typeof(DateTimeOffset) || date == typeof(DateOnly) => nameof(DateTime),
        var other => Scalars.Samples.GetValueOrDefault(other.Name)?.GetType() == other ? other.Name : null,
    };

    /// <summary>For a number, a string, a date or another single value.</summary>
    public BsonArray Of(Expression value) => Load(Translate(value), value);

    private static BsonArray Get(BsonArray owner, StoredMember member)
    {
        BsonArray names = member.OtherName is { } other ? [member.Name, other] : [member.Name];
        BsonArray own = ["get", owner, names, member.IgnoresCase, member.Default()];
        if (member.CheckComputed() is { } check) return ["if", new BsonArray { "matches", check }, own, own];
        if (member.Id is not { IsKey: true, Name: not RawBson.IdName } id) return own;
        BsonArray key = ["get", owner, new BsonArray { RawBson.IdName }, false, BsonNull.Value];
        return ["if", new BsonArray { "matches", id.ReadsId() }, key, own];
    }

    private static BsonArray Load(Term term, Expression source)
    {
        if (term.Place is not { } place) return term.Program;
        string type = NameOf(place.Type) ?? throw Refuse(source, "compare its members or elements");
        if (!place.ValueType.IsEnum)
            return place.HasOwnConverter ? throw Refuse(source, "a converter changes its stored form") : ["load", type, term.Program];
        var (values, names) = (Enum.GetValues(place.ValueType).Cast<object>().ToList(), new BsonDocument());
        foreach (var (value, stored) in values.Zip(place.Store(values)))
        {
            decimal number = Convert.ToDecimal(value, CultureInfo.InvariantCulture);
            if (stored.IsString && number <= long.MaxValue) names[stored.AsString] = (long)number;
            else if (!stored.IsNumeric || stored.ToDecimal() != number) throw Refuse(source, "a converter changes its stored form");
        }

        return ["load", type, new BsonArray { "enum", names, term.Program }];
    }

    private BsonArray Constant(object? value, Expression source) =>
    [
        "value", NameOf(value?.GetType() ?? typeof(string)) ?? throw Refuse(source, "compare its members or elements"),
        Scalars.Store(value switch
        {
            Enum => Convert.ChangeType(value, Plain(value.GetType()), CultureInfo.InvariantCulture),
            DateTime time => (_isByDigits ? time : ValueConverters.InstantOf(time, root.Contracts.Mapping.IsNative)).Ticks,
            DateTimeOffset time => time.UtcTicks,
            DateOnly day => day.ToDateTime(default).Ticks,
            _ => value,
        }),
    ];

    /// <summary>The rules that the last arguments of a string's method name; null if they are the ordinal ones.</summary>
    private static TextRules? RulesOf(MethodCallExpression call, object?[] arguments)
    {
        var comparison = (StringComparison?)Array.Find(arguments, argument => argument is StringComparison);
        bool isTurkish = call.Method.Name is "ToLower" or "ToUpper" && CultureInfo.CurrentCulture.TextInfo.ToLower('I') != 'i';
        if (arguments is [] && !isTurkish && call.Method.Name is not ("Compare" or "CompareTo")) return null;
        var culture = comparison >= StringComparison.InvariantCulture
            ? CultureInfo.InvariantCulture
            : arguments.OfType<CultureInfo>().FirstOrDefault(CultureInfo.CurrentCulture);
        bool ignoresCase = arguments.Contains(true) || $"{comparison}".EndsWith("IgnoreCase", StringComparison.Ordinal);
        bool needsNoCulture = culture.Name == "" && call.Method.Name is "ToLower" or "ToUpper";
        return new(culture, comparison >= StringComparison.Ordinal || needsNoCulture || !TextRules.HasCultures
            ? ignoresCase ? CompareOptions.OrdinalIgnoreCase : CompareOptions.Ordinal
            : ignoresCase ? CompareOptions.IgnoreCase : CompareOptions.None);
    }

    private static Expression Unboxed(Expression value) =>
        value is UnaryExpression { NodeType: ExpressionType.Convert, Method: null, Type.IsValueType: false } cast
        && cast.Type.IsAssignableFrom(cast.Operand.Type) ? cast.Operand : value;

    private static object SampleOf(Type type, Expression source) =>
        Scalars.Samples[NameOf(type) ?? throw Refuse(source, "compare its members or elements")];

    private Term Translate(Expression value)
    {
        if (IsConstant(value = Unboxed(value))) return new(Constant(Evaluate(value), value));
        if (value is ParameterExpression && _variables.FindLastIndex(known => known.Parameter == value) is var number)
            return new(["var", number], _variables[number].Place);
        if (value is MemberExpression { Member.Name: "Value", Expression: { } inner } && IsNullable(inner)) return Translate(inner);
        if (OfList(value) is { } result) return result;
        if (Places.LastStep(value) is not var (owner, enter) || NameOf(owner.Type) is not null || IsNullable(owner))
            return new(Compute(value));
        var parent = Translate(owner);
        var member = (parent.Place is null ? null : enter(parent.Place)) ?? throw Refuse(value, "it is not a stored field");
        return new(value is UnaryExpression ? parent.Program : Get(parent.Program, member), member);
    }

    private BsonArray Compute(Expression value) => value switch
    {
        ConditionalExpression choice when IsConstant(choice.Test) => Of(Evaluate(choice.Test) is true ? choice.IfTrue : choice.IfFalse),
        ConditionalExpression choice => ["if", Of(choice.Test), Of(choice.IfTrue), Of(choice.IfFalse)],
        BinaryExpression { NodeType: ExpressionType.Equal or ExpressionType.NotEqual } test when IsNull(test.Left) || IsNull(test.Right) =>
            CompareWithNull($"{test.NodeType}", IsNull(test.Left) ? test.Right : test.Left),
        BinaryExpression { Method: { } own } when !IsOfFramework(own.DeclaringType) => throw Refuse(value, "it has its own operator"),
        BinaryExpression { NodeType: ExpressionType.AndAlso } both => Of(Expression.Condition(both.Left, both.Right, False)),
        BinaryExpression { NodeType: ExpressionType.OrElse } both => Of(Expression.Condition(both.Left, True, both.Right)),
        BinaryExpression { NodeType: ExpressionType.Coalesce, Conversion: null } both =>
            ["Coalesce", Cast(both.Left, both.Type), Cast(both.Right, both.Type)],
        BinaryExpression both => Call(both.Method?.Name == "Concat" ? "Concat" : $"{both.NodeType}", value, both.Left, both.Right),
        UnaryExpression { NodeType: ExpressionType.Convert } cast => Cast(cast.Operand, cast.Type),
        UnaryExpression one when one.Type != typeof(bool?) => Call($"{one.NodeType}", value, one.Operand),
        MemberExpression { Member.Name: "HasValue", Expression: { } owner } => CompareWithNull("NotEqual", owner),
        MemberExpression { Expression: { } owner } access => Call(access.Member.Name, value, owner),
        MethodCallExpression { Method.Name: "GetValueOrDefault", Object: { } owner } call when IsNullable(owner) =>
            ["Coalesce", Of(owner), Of(call.Arguments.FirstOrDefault() ?? Expression.Default(call.Type))],
        MethodCallExpression { Method.Name: "ToString", Object: { } owner } when IsNullable(owner) =>
            ["Concat", Call("ToString", value, owner)],
        MethodCallExpression { Method.Name: "ToLocalTime" or "ToUniversalTime", Object: { } time } when Names(time, "ToLocalTime") =>
            throw Refuse(value, "it is already a local time"),
        MethodCallExpression { Method.Name: "ToLocalTime", Object: { } time } when time.Type == typeof(DateTime) =>
            ["ToLocalTime", Of(time), Constant(TimeZoneInfo.Local.Id, value)],
        MethodCallExpression { Method.Name: "IsMatch" } call when call.Method.DeclaringType == typeof(Regex) => IsMatch(call),
        MethodCallExpression call when call.Method.DeclaringType?.Namespace == nameof(System) =>
            Call(call.Method.Name, value, call.Object is null ? [.. call.Arguments] : [call.Object, .. call.Arguments]),
        _ => throw Refuse(value, "a bucket cannot compute that"),
    };

    private static bool IsList(Type type) => type != typeof(string) && type.IsAssignableTo(typeof(System.Collections.IEnumerable));

    private static bool IsNull(Expression value) => Unwrap(value) is ConstantExpression { Value: null };

    private BsonArray IsMatch(MethodCallExpression call)
    {
        var (pattern, options) = call.Arguments.Skip(1).Prepend(call.Object).OfType<Expression>().Select(ValueOf).ToArray() switch
        {
            [Regex regex] => ($"{regex}", regex.Options),
            [string text, .. var rest] => (text, rest.OfType<RegexOptions>().FirstOrDefault()),
            _ => throw Refuse(call, "a bucket cannot compute that"),
        };
        return ["IsMatch", Of(call.Arguments[0]), pattern, (int)options];
    }

    private BsonArray CompareWithNull(string name, Expression value) =>
        [name, new BsonArray { "load", nameof(Object), Translate(value).Program }, Constant(null, value)];

    private BsonArray Cast(Expression value, Type type)
    {
        if (Plain(value.Type) == Plain(type)) return Of(value);
        if (NameOf(type) != Plain(type).Name) throw Refuse(value, $"it does not convert to {type.Name}");
        Scalars.Convert(NameOf(type)!, SampleOf(value.Type, value));
        return ["convert", Constant(NameOf(type), value), Of(value)];
    }

    /// <summary>A trial with samples shows whether the function exists for those types.</summary>
    private BsonArray Call(string name, Expression source, params Expression[] operands)
    {
        TextRules? rules = null;
        if (source is MethodCallExpression call && call.Method.DeclaringType == typeof(string))
        {
            var isRule = operands.ToLookup(own => own.Type.Name is nameof(StringComparison) or nameof(CultureInfo) or nameof(Boolean));
            (operands, rules) = ([.. isRule[false]], RulesOf(call, [.. isRule[true].Select(ValueOf)]));
        }

        operands = Array.ConvertAll(operands, own => IsConstant(own) && Evaluate(own) is { } any ? Expression.Constant(any) : Unboxed(own));
        bool takesEnum = source is not BinaryExpression { Method: null } && name is not ("HasFlag" or "ToInt32" or "ToInt64")
            && operands.Any(operand => (Nullable.GetUnderlyingType(operand.Type) ?? operand.Type).IsEnum);
        object[] samples = [.. operands.Select(operand => SampleOf(operand.Type, operand)).Append(rules).OfType<object>()];
        if (takesEnum || !Functions.TryApply(name, samples, false, out _)) throw Refuse(source, "a bucket cannot compute that");
        BsonArray program = Beside(source, () => [name, .. operands.Select(Of)]);
        return rules is null ? program : program.Add(new BsonArray { "culture", rules.Culture.Name, (int)rules.Options });
    }

    /// <summary>Translates the operands of one operation, which decides how their dates count.</summary>
    private BsonArray Beside(Expression operation, Func<BsonArray> translate)
    {
        (bool outer, _isByDigits) = (_isByDigits, Names(operation, "ToLocalTime", "Date"));
        var program = translate();
        _isByDigits = outer;
        return program;
    }

    /// <summary>Null unless it is a property or a method of a list.</summary>
    private Term? OfList(Expression value)
    {
        (string? Name, Expression[] Inputs) call = value switch
        {
            UnaryExpression { NodeType: ExpressionType.ArrayLength } length => ("Count", [length.Operand]),
            MemberExpression { Member: { Name: "Count" or "Length" } own, Expression: { } owner } when IsOfFramework(own.DeclaringType) =>
                ("Count", [owner]),
            MethodCallExpression { Method: { Name: not "get_Item" } own } method when IsOfFramework(own.DeclaringType) =>
                (own.Name, method.Object is null ? [.. method.Arguments] : [method.Object, .. method.Arguments]),
            _ => (null, []),
        };
        if (call is not ({ } name, [var first, .. var rest]) || !IsList((first = Unwrap(first)).Type)) return null;
        if (name == "Contains" && rest is [_] or [_, ConstantExpression { Value: null }])
            return new(Beside(value, () => [name, Loaded(Items(first), value), Of(rest[0])]));
        var items = Items(first, mayBeDictionary: rest is [] && name is "Count" or "Any");
        switch (name, rest)
        {
            case ("Count" or "Any" or "Exists", [] or [LambdaExpression]): return new([name == "Exists" ? "Any" : name, Matches()]);
            case ("FirstOrDefault" or "LastOrDefault", [] or [LambdaExpression]) when value.Type.IsValueType && !IsNullable(value):
                return new(["Coalesce", Load(new([name, Matches()], items.Place), value), Of(Expression.Default(value.Type))]);
            case ("First" or "Last" or "FirstOrDefault" or "LastOrDefault", [] or [LambdaExpression]):
                return new([name, Matches()], items.Place);
            case ("All" or "TrueForAll", [LambdaExpression each]): return new(["All", Loaded(Select(items, each), value)]);
            case ("Min" or "Max" or "Sum" or "Average", [] or [LambdaExpression])
                when NameOf(value.Type) is { } type and not nameof(String):
                var numbers = Loaded(rest is [LambdaExpression part] ? Select(items, part) : items, value);
                if (name is "Min" or "Max") return new([name, numbers]);
                if (type == nameof(Single)) break;
                BsonArray cast = ["convert", Constant(type, value), new BsonArray { "var", _variables.Count }];
                return new([name, new BsonArray { "Select", numbers, cast }, Constant(Scalars.Convert(type, 0), value)]);
        }

        throw Refuse(value, "a bucket cannot compute that");

        BsonArray Matches() => (rest is [LambdaExpression test] ? Where(items, test) : items).Program;
    }

    /// <summary>A list, with the place of its elements.</summary>
    private Term Items(Expression list, bool mayBeDictionary = false)
    {
        if (IsConstant(list = Unwrap(list))) return new(["list", .. ValuesOf(list).Select(value => Constant(value, list))]);
        if (list is MethodCallExpression { Method.Name: "Where" or "Select", Arguments: [var source, LambdaExpression each] } call
            && IsOfFramework(call.Method.DeclaringType))
            return call.Method.Name == "Where" ? Where(Items(source), each) : Select(Items(source), each);
        var (program, place) = Translate(list);
        return place?.Kind == JsonTypeInfoKind.Enumerable || (mayBeDictionary && place?.Kind == JsonTypeInfoKind.Dictionary)
            ? new(["load", "List", program], place.Element())
            : throw Refuse(list, "it is not stored as an array");
    }

    private BsonArray Loaded(Term items, Expression source) =>
        ["Select", items.Program, Load(items with { Program = ["var", _variables.Count] }, source)];

    private Term Where(Term items, LambdaExpression test) => items with { Program = ["Where", items.Program, Load(In(items, test), test)] };

    private Term Select(Term items, LambdaExpression each)
    {
        var body = In(items, each);
        return body with { Program = ["Select", items.Program, body.Program] };
    }

    private Term In(Term items, LambdaExpression each)
    {
        if (each.Parameters is not [var element]) throw Refuse(each, "a bucket cannot compute that");
        _variables.Add((element, items.Place));
        var body = Translate(each.Body);
        _variables.RemoveAt(_variables.Count - 1);
        return body;
    }

    /// <param name="Place">Set if the program gives a stored value, which is not loaded yet.</param>
    private sealed record Term(BsonArray Program, StoredMember? Place = null);
}
