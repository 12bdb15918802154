using System.Globalization;
using System.Linq.Expressions;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using MongoDB.Bson;
using static Cluster.Buckets.Typed.ExpressionValues;

namespace Cluster.Buckets.Typed;

/// <summary>Translates a C# expression into the program of a <see cref="Computation"/>, or refuses it.</summary>
/// <param name="named">Gets the places that the expression reads.</param>
internal sealed class TypedComputation(LambdaExpression lambda, StoredMember root, List<StoredMember> named)
{
    /// <summary>Far above what a program may have. It bounds how often a part of the expression is searched for the document.</summary>
    private const int DepthMax = 4 * RawBson.DepthMax;

    private static readonly Expression True = Expression.Constant(true), False = Expression.Constant(false);

    private readonly List<(ParameterExpression Parameter, Term Term)> _variables = [(lambda.Parameters[0], new(["var", 0], root))];

    private int _depth;

    /// <summary>The result is stored. So the program fails wherever C# would throw, also for a value that the object lacks.</summary>
    public bool IsWritten { get; init; }

    public static BsonArray Null => Constant(null, True);

    /// <summary>A program that fails with that message.</summary>
    public static BsonArray Refusal(string reason) => ["require", Null, reason];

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
        BsonArray own = ["get", owner, new BsonArray { member.Name }, false, member.Default()];
        if (member.FormerName is not { } former) return own;
        if (member.IsOpaque)
        {
            BsonArray required = ["get", owner, new BsonArray { member.Name }, false, new BsonJavaScript(member.UnknownFormer())];
            return ["if", new BsonArray { "ContainsKey", owner, former }, required, own];
        }

        BsonArray older = ["get", owner, new BsonArray { former }, false, BsonNull.Value];
        BsonArray either = ["get", owner, new BsonArray { member.Name, former }, false, member.Default()];
        // A filter starts at the document, so it cannot reach the current element of a list.
        var standsIn = member.Steps[0].Parent!.IsDocument
            ? member.TakesFormer()
            : Riders.Of(Riders.Fits, new() { ["value"] = older, [LoadedKeys.Shape] = member.Shape });
        return ["if", new BsonArray { "matches", standsIn }, either, own];
    }

    private static BsonArray Load(Term term, Expression source)
    {
        if (term.EntryOf is not null) throw Refuse(source, "compare the Key or the Value of an entry");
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

    private static BsonArray Constant(object? value, Expression source) =>
    [
        "value", NameOf(value?.GetType() ?? typeof(string)) ?? throw Refuse(source, "compare its members or elements"),
        Scalars.Store(value switch
        {
            Enum => Convert.ChangeType(value, Plain(value.GetType()), CultureInfo.InvariantCulture),
            string or char => ExactConverters.Whole($"{value}"),
            DateTime time => time.Ticks,
            DateTimeOffset time => time.UtcTicks,
            DateOnly day => day.ToDateTime(default).Ticks,
            _ => value,
        }),
    ];

    private static object SampleOf(Type type, Expression source) =>
        Scalars.Samples[NameOf(type) ?? throw Refuse(source, "compare its members or elements")];

    private Term Translate(Expression value)
    {
        if (++_depth > DepthMax) throw BucketException.Invalid("the expression is nested too deeply");
        var term = TermOf(value);
        _depth--;
        return IsWritten && IsNeverNull(Unboxed(value)) ? Present(term, value) : term;
    }

    /// <summary>Whether C# throws where the program gives null. An operator or a choice gives null only if an operand does.</summary>
    private static bool IsNeverNull(Expression value) => value is MemberExpression or MethodCallExpression or UnaryExpression
        && ((value.Type.IsValueType && !IsNullable(value)) || (value as MethodCallExpression)?.Object?.Type == typeof(string))
        && !IsConstant(value);

    private static string Lacks(Expression value) =>
        $"the update needs {Describe(value)}, which a matching object lacks; leave that object out, or test for it with ?:";

    /// <summary>For a value that C# needs.</summary>
    private Term Present(Term term, Expression value) =>
        IsWritten && value != lambda.Parameters[0] ? term with { Program = ["require", term.Program, Lacks(value)] } : term;

    /// <summary>A member, an element or an entry. One that is there may be null.</summary>
    private BsonArray Read(BsonArray owner, StoredMember member, Expression value)
    {
        var found = Get(owner, member);
        if (!IsWritten || member.Property is not null) return found;
        return member.IsAtPosition
            ? ["Coalesce", found, Refusal(Lacks(value))]
            : ["if", new BsonArray { "ContainsKey", owner, member.Name }, found, Refusal(Lacks(value))];
    }

    private Term TermOf(Expression value)
    {
        if (IsConstant(value = Unboxed(value))) return new(Constant(Evaluate(value), value));
        if (value is ParameterExpression) return _variables.FindLast(known => known.Parameter == value).Term;
        if (value is MemberExpression { Member.Name: "Value", Expression: { } inner } && IsNullable(inner)) return Translate(inner);
        if (OfList(value) is { } result) return result;
        if (Places.LastStep(value) is not var (owner, enter) || NameOf(owner.Type) is not null || IsNullable(owner))
            return new(Compute(value));
        var parent = Translate(owner);
        if (parent.EntryOf is { } dictionary) return PartOf(parent.Program, dictionary, value);
        var member = (parent.Place is null ? null : enter(parent.Place)) ?? throw Refuse(value, "it is not a stored field");
        named.Add(member);
        if (value is not UnaryExpression) return new(Read(Present(parent, owner).Program, member, value), member);
        if (member.Cast is not { } kind) return new(parent.Program, member);
        return new(["cast", parent.Program, kind.Name, kind.Values, member.CastFailure()], member);
    }

    private BsonArray Compute(Expression value) => value switch
    {
        ConditionalExpression choice when IsConstant(choice.Test) => Of(Evaluate(choice.Test) is true ? choice.IfTrue : choice.IfFalse),
        ConditionalExpression choice => ["if", Of(choice.Test), Of(choice.IfTrue), Of(choice.IfFalse)],
        BinaryExpression { NodeType: ExpressionType.Equal or ExpressionType.NotEqual } test when IsNull(test.Left) || IsNull(test.Right) =>
            CompareWithNull($"{test.NodeType}", IsNull(test.Left) ? test.Right : test.Left),
        BinaryExpression { NodeType: ExpressionType.Equal or ExpressionType.NotEqual } test when ComparesReferences(test) =>
            throw Refuse(value, "C# compares it by reference"),
        BinaryExpression { Method: { } own } when !IsOfFramework(own.DeclaringType) => throw Refuse(value, "it has its own operator"),
        BinaryExpression { NodeType: ExpressionType.AndAlso } both => Of(Expression.Condition(both.Left, both.Right, False)),
        BinaryExpression { NodeType: ExpressionType.OrElse } both => Of(Expression.Condition(both.Left, True, both.Right)),
        BinaryExpression { NodeType: ExpressionType.Coalesce, Conversion: null } both =>
            ["Coalesce", Cast(both.Left, both.Type), Cast(both.Right, both.Type)],
        BinaryExpression both => Call(both.Method?.Name == "Concat" ? "Concat" : $"{both.NodeType}", value, both.Left, both.Right),
        UnaryExpression { NodeType: ExpressionType.Convert } cast => Cast(cast.Operand, cast.Type),
        UnaryExpression { NodeType: ExpressionType.TypeAs } =>
            throw Refuse(value, "use `is` and a cast, as in `p is Dog && ((Dog)p).Breed == breed`"),
        UnaryExpression one when one.Type != typeof(bool?) => Call($"{one.NodeType}", value, one.Operand),
        MemberExpression { Member.Name: "HasValue", Expression: { } owner } => CompareWithNull("NotEqual", owner),
        MemberExpression { Expression: { } owner } access => Call(access.Member.Name, value, owner),
        MethodCallExpression { Method.Name: "GetValueOrDefault", Object: { } owner } call when IsNullable(owner) =>
            ["Coalesce", Of(owner), Of(call.Arguments.FirstOrDefault() ?? Expression.Default(call.Type))],
        MethodCallExpression { Method.Name: "ToString", Object: { } owner } when IsNullable(owner) =>
            ["Concat", Call("ToString", value, owner)],
        MethodCallExpression call when EqualsOtherType(call) => Of(False),
        MethodCallExpression { Method.Name: "ToLocalTime" or "ToUniversalTime", Object: { } time } when time.Type == typeof(DateTime) =>
            throw Refuse(value, "it depends on a time zone; convert the value that you compare it with"),
        MethodCallExpression { Method.Name: "IsMatch" } call when call.Method.DeclaringType == typeof(Regex) => IsMatch(call),
        MethodCallExpression { Method.Name: "ToLower" or "ToUpper", Object: { } text } call when text.Type == typeof(string) =>
            InCase(call),
        MethodCallExpression { Method.Name: "ToString" } call when call.Method.DeclaringType == typeof(Convert)
            && call.Arguments is [var boxed] && boxed.Type == typeof(object) => ["Concat", Call("ToString", value, boxed)],
        MethodCallExpression call when call.Method.DeclaringType == typeof(string) => OfText(call),
        MethodCallExpression call when call.Method.DeclaringType?.Namespace == nameof(System) =>
            Call(call.Method.Name, value, InputsOf(call)),
        _ => throw Refuse(value, "a bucket cannot compute that"),
    };

    private static bool NeedsOffset(string member) => member is "Year" or "Month" or "Day" or "Hour" or "Minute" or "DayOfWeek"
        or "DayOfYear" or "Date" or "TimeOfDay" or "AddYears" or "AddMonths";

    private static bool IsList(Type type) => type != typeof(string) && type.IsAssignableTo(typeof(System.Collections.IEnumerable));

    private static BsonArray Replace(BsonArray text, object part, object by) =>
        part.Equals(by) ? text : ["Replace", text, Constant(part, True), Constant(by, True)];

    private BsonArray InCase(MethodCallExpression call)
    {
        var culture = call.Arguments is [var named] && ValueOf(named) is CultureInfo own ? own : CultureInfo.CurrentCulture;
        var text = Of(call.Object!);
        foreach (var (from, to) in CultureRules.OwnCasesOf(culture, isUpper: call.Method.Name == "ToUpper")) text = Replace(text, from, to);
        return [call.Method.Name, text];
    }

    private BsonArray OfText(MethodCallExpression call)
    {
        string name = call.Method.Name;
        var isRule = InputsOf(call).ToLookup(own => own.Type.Name is nameof(StringComparison) or nameof(CultureInfo) or nameof(Boolean));
        object?[] arguments = [.. isRule[true].Select(ValueOf)];
        if (name == "Compare" && arguments is [StringComparison.Ordinal]) return Call("CompareOrdinal", call, [.. isRule[false]]);
        var program = Call(name, call, [.. isRule[false]], CultureRules.Of(name, arguments));
        // As in C#, these give -1, 0 or 1, while an ordinal comparison gives any number.
        if (name is "Compare" or "CompareTo" && arguments is [] or [bool])
            program = ["Max", Constant(-1, call), new BsonArray { "Min", Constant(1, call), program }];
        // The functions take null for a text, but C# would throw.
        return name is "CompareTo" or "Equals" && call.Object is { } text
            ? ["if", new BsonArray { "Equal", Of(text), Null }, Null, program]
            : program;
    }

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
        [name, new BsonArray { "load", nameof(Object), Translate(value).Program }, Null];

    private BsonArray Cast(Expression value, Type type)
    {
        if (Plain(value.Type) == Plain(type)) return Of(value);
        if (NameOf(type) != Plain(type).Name) throw Refuse(value, $"it does not convert to {type.Name}");
        Scalars.Convert(NameOf(type)!, SampleOf(value.Type, value));
        return ["convert", Constant(NameOf(type), value), Of(value)];
    }

    /// <summary>A trial with samples shows whether the function exists for those types.</summary>
    private BsonArray Call(string name, Expression source, params Expression[] operands) => Call(name, source, operands, rules: null);

    private BsonArray Call(string name, Expression source, Expression[] operands, TextRules? rules)
    {
        if (operands is [var first, ..] && first.Type == typeof(DateTimeOffset) && NeedsOffset(name))
            throw Refuse(source, "it depends on the offset; use UtcDateTime, or compare whole values");
        operands = Array.ConvertAll(operands, own => IsConstant(own) && Evaluate(own) is { } any ? Expression.Constant(any) : Unboxed(own));
        bool takesEnum = source is not BinaryExpression { Method: null } && name is not ("HasFlag" or "ToInt32" or "ToInt64")
            && operands.Any(operand => (Nullable.GetUnderlyingType(operand.Type) ?? operand.Type).IsEnum);
        object[] samples = [.. operands.Select(operand => SampleOf(operand.Type, operand)).Append(rules).OfType<object>()];
        if (takesEnum || !Functions.TryApply(name, samples, false, out _)) throw Refuse(source, "a bucket cannot compute that");

        // The functions write and read numbers in the invariant culture.
        string minus = NumberFormatInfo.CurrentInfo.NegativeSign;
        BsonArray program = [name, .. operands.Zip(samples, (operand, sample) => (name, sample) switch
        {
            ("Concat", int or long) when minus != "-" => Replace(["ToString", Of(operand)], "-", minus),
            ("ToInt32" or "ToInt64", string) => Replace(Of(operand), minus, "-"),
            _ => Of(operand),
        })];
        if (name == "ToString" && samples is [int or long]) return Replace(program, "-", minus);
        return rules is null ? program : program.Add(new BsonArray { "culture", rules.Name, (int)rules.Options });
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
                (own.Name, InputsOf(method)),
            _ => (null, []),
        };
        if (call is not ({ } name, [var first, .. var rest]) || !IsList((first = Unwrap(first)).Type)) return null;
        if (name == "Contains" && rest is [_] or [_, ConstantExpression { Value: null }])
            return new([name, IsConstant(first) ? ListOf(ValuesFor(rest[0], first), first) : Loaded(Items(first), value), Of(rest[0])]);
        if (OfDictionary(name, first, rest, value) is { } found) return found;
        var items = Items(first, isCounted: rest is [] && name is "Count" or "Any");
        switch (name, rest)
        {
            case ("Count" or "Any" or "Exists", [] or [LambdaExpression]): return new([name == "Exists" ? "Any" : name, Matches()]);
            case ("First" or "Last" or "FirstOrDefault" or "LastOrDefault", _) when items.IsUnordered:
                throw Refuse(value, "a dictionary has no order");
            case ("FirstOrDefault" or "LastOrDefault", [] or [LambdaExpression]) when value.Type.IsValueType && !IsNullable(value):
                BsonArray orDefault = ["Coalesce", Load(new([name, Matches()], items.Place), value), Of(Expression.Default(value.Type))];
                return new(["if", new BsonArray { "Equal", new BsonArray { "Count", items.Program }, Null }, Null, orDefault]);
            case ("First" or "Last" or "FirstOrDefault" or "LastOrDefault", [] or [LambdaExpression]):
                return new([name, Matches()], items.Place);
            case ("All" or "TrueForAll", [LambdaExpression each]): return new(["All", Loaded(Select(items, each), value)]);
            case ("Min" or "Max" or "Sum" or "Average", [] or [LambdaExpression])
                when NameOf(value.Type) is { } type and not nameof(String):
                var numbers = Loaded(rest is [LambdaExpression part] ? Select(items, part) : items, value);
                if (name is "Min" or "Max") return new([name, numbers]);
                if (type == nameof(Single)) break;
                var summed = ((MethodCallExpression)value).Method.GetParameters()[^1].ParameterType.GenericTypeArguments[^1];
                if (name == "Average" && Plain(summed) == typeof(long)) return new(AverageOfLongs(numbers));
                BsonArray cast = ["convert", Constant(type, value), new BsonArray { "var", _variables.Count }];
                return new([name, new BsonArray { "Select", numbers, cast }, Constant(Scalars.Convert(type, 0), value)]);
        }

        throw Refuse(value, "a bucket cannot compute that");

        BsonArray Matches() => (rest is [LambdaExpression test] ? Where(items, test) : items).Program;
    }

    /// <summary>Null unless it is a method that only a dictionary has.</summary>
    private Term? OfDictionary(string name, Expression map, Expression[] arguments, Expression call)
    {
        switch (name, arguments)
        {
            case ("ContainsKey", [var key]) when IsConstant(key):
                var (entries, place) = Translate(map);
                return new([name, entries, ItemOf(place, key).Name]);
            case ("ContainsKey" or "ContainsValue", [var sought]):
                var parts = Loaded(PartsOf(map, name == "ContainsKey" ? "Keys" : "Values"), call);
                return new(["Contains", parts, name == "ContainsKey" ? Present(new(Of(sought)), sought).Program : Of(sought)]);
            case ("GetValueOrDefault", [var key, .. var given]):
                var owner = Present(Translate(map), map);
                var item = ItemOf(owner.Place, key);
                named.Add(item);
                var stored = new Term(Get(owner.Program, item), item);
                if (given is [] && (!call.Type.IsValueType || IsNullable(call))) return stored;
                BsonArray lacks = ["Equal", new BsonArray { "ContainsKey", owner.Program, item.Name }, Of(False)];
                return new(["if", lacks, Of(given.FirstOrDefault() ?? Expression.Default(call.Type)), Load(stored, call)]);
            default:
                return null;
        }

        StoredMember ItemOf(StoredMember? dictionary, Expression key) =>
            dictionary?.Item(ValueOf(key)) ?? throw Refuse(call, "the key must be a string, whole number, enum, Guid or DateOnly");
    }

    /// <summary>The Keys or the Values of a dictionary, as a list.</summary>
    private Term PartsOf(Expression map, string name)
    {
        var (program, place) = Present(Translate(Unwrap(map)), map);
        if (place?.Kind != JsonTypeInfoKind.Dictionary) throw Refuse(map, "it is not a stored dictionary");
        if (name == "Values") named.Add(place.Element);
        Term parts = name == "Values"
            ? new(["load", "List", program], place.Element)
            : new(["Select", new BsonArray { "Entries", program }, DictionaryEntries.KeyOf(["var", _variables.Count], place, map)]);
        return parts with { IsUnordered = true };
    }

    /// <summary>The Key or the Value of an entry.</summary>
    private Term PartOf(BsonArray entry, StoredMember dictionary, Expression part)
    {
        if (part is MemberExpression { Member.Name: "Key" }) return new(DictionaryEntries.KeyOf(entry, dictionary, part));
        named.Add(dictionary.Element);
        return new(DictionaryEntries.ValueOf(entry), dictionary.Element);
    }

    private static BsonArray ListOf(object?[] values, Expression list) => ["list", .. values.Select(value => Constant(value, list))];

    /// <summary>LINQ adds whole numbers exactly, and divides once.</summary>
    private BsonArray AverageOfLongs(BsonArray numbers)
    {
        BsonArray isSet = ["NotEqual", new BsonArray { "var", _variables.Count }, Null];
        BsonArray count = ["Count", new BsonArray { "Where", numbers, isSet }], sum = ["Sum", numbers, Constant(0L, True)];
        BsonArray average = ["Divide", AsDouble(sum), AsDouble(count)];
        return ["if", new BsonArray { "GreaterThan", count, Constant(0, True) }, average, Null];

        static BsonArray AsDouble(BsonArray number) => ["convert", Constant(nameof(Double), True), number];
    }

    /// <summary>A list, with the place of its elements.</summary>
    /// <param name="isCounted">No element is read.</param>
    private Term Items(Expression list, bool isCounted = false)
    {
        if (IsConstant(list = Unwrap(list))) return new(ListOf(ValuesOf(list), list));
        if (list is MethodCallExpression { Method.Name: "Where" or "Select", Arguments: [var source, LambdaExpression each] } call
            && IsOfFramework(call.Method.DeclaringType))
            return call.Method.Name == "Where" ? Where(Items(source), each) : Select(Items(source), each);
        if (list is MemberExpression { Member: { Name: "Keys" or "Values" } parts, Expression: { } map } && IsList(map.Type)
            && IsOfFramework(parts.DeclaringType))
            return PartsOf(map, parts.Name);
        var (program, place) = Present(Translate(list), list);
        if (place?.Kind == JsonTypeInfoKind.Dictionary && !isCounted)
            return new(["Entries", program]) { EntryOf = place, IsUnordered = true };
        return place?.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary
            ? new(["load", "List", program], place.Element)
            : throw Refuse(list, "it is not stored as an array");
    }

    private BsonArray Loaded(Term items, Expression source) =>
        ["Select", items.Program, Load(items with { Program = ["var", _variables.Count] }, source)];

    private Term Where(Term items, LambdaExpression test) => items with { Program = ["Where", items.Program, Load(In(items, test), test)] };

    private Term Select(Term items, LambdaExpression each)
    {
        var body = In(items, each);
        return body with { Program = ["Select", items.Program, body.Program], IsUnordered = items.IsUnordered };
    }

    private Term In(Term items, LambdaExpression each)
    {
        if (each.Parameters is not [var element]) throw Refuse(each, "a bucket cannot compute that");
        _variables.Add((element, items with { Program = ["var", _variables.Count] }));
        var body = Translate(each.Body);
        _variables.RemoveAt(_variables.Count - 1);
        return body;
    }

    /// <param name="Place">Set if the program gives a stored value, which is not loaded yet.</param>
    private sealed record Term(BsonArray Program, StoredMember? Place = null)
    {
        /// <summary>Set if the program gives entries of that dictionary.</summary>
        public StoredMember? EntryOf { get; init; }

        /// <summary>The program gives a list that comes from a dictionary.</summary>
        public bool IsUnordered { get; init; }
    }
}
