using System.Globalization;
using System.Text.RegularExpressions;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Computations;

/// <summary>
/// A value that is computed from a document as .NET computes it (docs/formats/bucket-computation.md). The program is nested arrays, each
/// with a name and its operands. What would throw in C# gives null, unless the value is to be written.
/// </summary>
internal sealed class Computation(BsonValue program, FilterParser filters)
{
    public const string Operator = "$compute";

    private const long StepsMax = 20_000_000;

    private readonly Node _root = Compile(program, filters, variables: 1, depth: 1);

    private delegate object? Node(Scope scope);

    public BsonValue Program { get; } = program;

    public BsonValue Of(BsonValue document) => Scalars.Store(ValueOf(document));

    public object? ValueOf(BsonValue document) => _root(new Scope { document });

    private static Node Compile(BsonValue program, FilterParser filters, int variables, int depth)
    {
        RawBson.CheckDepth(depth);
        if ((program as BsonArray)?.ToArray() is not [BsonString { Value: var name }, .. var operands])
            throw BucketException.Invalid($"{Operator} needs arrays that begin with a name");
        Node node = (name, operands) switch
        {
            ("var", [BsonInt32 { Value: >= 0 and var number }]) when number < variables => scope => scope[number],
            ("value", [BsonString type, var value]) => Once(() => Scalars.Load(type.Value, value)),
            ("culture", [BsonString culture, BsonInt32 options]) => Once(() => TextRules.Of(culture.Value, (CompareOptions)options.Value)),
            ("IsMatch", [var text, BsonString pattern, BsonInt32 options]) =>
                IsMatch(Part(text), Once(() => filters.ParseRegex(pattern.Value, (RegexOptions)options.Value))),
            ("get", [var owner, BsonArray { Count: 1 or 2 } names, BsonBoolean anyCase, var missing]) when Part(owner) is var parent =>
                scope => Get(parent(scope), names, anyCase.Value, missing),
            ("cast", [var value, BsonString marker, BsonArray kinds, BsonString reason]) => Cast(Part(value), marker.Value, kinds, reason),
            ("require", [var value, BsonString reason]) when Part(value) is var stored =>
                scope => stored(scope) is { } found and not BsonNull ? found : throw BucketException.Invalid(reason.Value),
            ("ContainsKey", [var map, BsonString key]) when Part(map) is var entries =>
                scope => (entries(scope) as BsonDocument)?.Contains(key.Value),
            ("Entries", [var map]) when Part(map) is var entries => scope => EntriesOf(entries(scope) as BsonDocument),
            ("load", [BsonString type, var value]) when Part(value) is var stored => scope => Scalars.Load(type.Value, stored(scope)),
            ("enum", [BsonDocument names, var value]) when Part(value) is var stored => scope => Scalars.NumberOf(stored(scope), names),
            ("matches", [BsonDocument filter]) when Riders.In(filter, Riders.Fits).FirstOrDefault() is { } rider =>
                Fits(Part(rider.GetValue("value", BsonNull.Value)), rider.GetValue(LoadedKeys.Shape, true)),
            ("matches", [BsonDocument filter]) when filters.Parse(filter, depth) is var test => scope => scope.Matches(test),
            ("strict", [var value, BsonBoolean isRequired]) => Strict(Part(value), isRequired.Value),
            ("if", [_, _, _]) when Parts() is [var test, var yes, var no] => scope => test(scope) is true ? yes(scope) : no(scope),
            ("Coalesce", [_, _]) when Parts() is [var first, var second] => scope => first(scope) ?? second(scope),
            ("Select" or "Where", [var list, var body]) =>
                Each(Part(list), Compile(body, filters, variables + 1, depth + 1), name == "Where"),
            _ => Call(name, Parts()),
        };
        return scope => scope.Charge(node(scope));

        Node Part(BsonValue part) => Compile(part, filters, variables, depth + 1);

        Node[] Parts() => Array.ConvertAll(operands, Part);
    }

    private static Node Once(Func<object?> make)
    {
        try
        {
            object? value = make();
            return _ => value;
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            throw BucketException.Invalid($"a bucket cannot compute that: {e.Message}");
        }
    }

    private static Node IsMatch(Node text, Node pattern) => scope =>
    {
        try
        {
            return text(scope) is string input ? ((Regex)pattern(scope)!).IsMatch(input) : null;
        }
        catch (RegexMatchTimeoutException e)
        {
            throw BucketException.Invalid($"the pattern {e.Pattern} needs over {e.MatchTimeout.TotalSeconds} s for one text");
        }
    };

    private static Node Cast(Node value, string marker, BsonArray kinds, BsonString reason) => scope =>
    {
        object? stored = value(scope);
        bool isOther = stored is BsonDocument fields && !kinds.Contains(fields.GetValue(marker, BsonNull.Value));
        return isOther ? throw BucketException.Invalid(reason.Value) : stored;
    };

    private static object?[]? EntriesOf(BsonDocument? map) =>
        map?.Select(entry => new BsonArray { ExactConverters.UnescapeKey(entry.Name), entry.Value }).ToArray<object?>();

    private static Node Fits(Node value, BsonValue shape) => scope => value(scope) is BsonValue stored && Shapes.Fits(stored, shape);

    private static Node Call(string name, Node[] operands) => scope =>
        Functions.TryApply(name, Array.ConvertAll(operands, operand => operand(scope)), scope.IsStrict, out object? result)
            ? result
            : throw BucketException.Invalid($"{Operator} has no function {name} for these operands");

    private static Node Strict(Node value, bool isRequired) => scope =>
    {
        scope.IsStrict = true;
        return value(scope) ?? (isRequired ? throw BucketException.Invalid("the update computes null for a member that takes none") : null);
    };

    private static Node Each(Node list, Node body, bool isFilter) => scope =>
    {
        if (list(scope) is not object?[] items) return null;
        return isFilter ? Array.FindAll(items, item => With(item) is true) : Array.ConvertAll(items, With);

        object? With(object? item)
        {
            scope.Add(item);
            object? result = body(scope);
            scope.RemoveAt(scope.Count - 1);
            return result;
        }
    };

    private static BsonValue? Get(object? owner, BsonArray names, bool anyCase, BsonValue missing) => owner switch
    {
        BsonDocument fields => fields.GetValue($"{names[0]}", null) ?? fields.GetValue($"{names[^1]}", null)
            ?? fields.LastOrDefault(own => anyCase && own.Name.Equals($"{names[0]}", StringComparison.OrdinalIgnoreCase)).Value
            ?? (missing is BsonJavaScript reason ? throw BucketException.Invalid(reason.Code) : missing),
        _ => DocumentUpdate.Child(owner as BsonArray, $"{names[0]}"),
    };

    /// <summary>The document and the current elements of the lists around a node.</summary>
    private sealed class Scope : List<object?>
    {
        private Dictionary<Filter, bool>? _matches;
        private long _steps;

        public bool IsStrict { get; set; }

        /// <summary>Tests the document once, also inside a loop.</summary>
        public bool Matches(Filter test) => (_matches ??= []).TryGetValue(test, out bool known)
            ? known
            : _matches[test] = this[0] is BsonDocument document && test.Matches(document);

        /// <summary>Bounds the time and the memory for one document.</summary>
        public object? Charge(object? result)
        {
            _steps += 1 + result switch
            {
                string text => text.Length / 2,
                BsonString text => text.Value.Length / 8,
                BsonDocument fields => fields.ElementCount / 8,
                object?[] items => items.Length,
                _ => 0,
            };
            return _steps <= StepsMax ? result : throw BucketException.Invalid($"{Operator} needs over {StepsMax} steps for one document");
        }
    }
}
