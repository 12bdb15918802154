using System.Globalization;

namespace Cluster.Scenarios.Clients;

/// <summary>
/// Random JSON commands, each with the reply that RedisJSON's manual gives it. A reply has `|` for each line end, and an error is `-`.
/// </summary>
/// <param name="longest">About the bytes of the largest values.</param>
internal sealed class JsonCommandGenerator(Random random, int protocol, int longest)
{
    public const string Error = "-";

    public static readonly string[] Keys = ["{j}0", "{j}1", "{j}2"];

    private static readonly string[] Scalars =
        ["null", "true", "false", "0", "1", "2", "3", "-7", "1.5", "-2.25", "\"\"", "\"a\"", "\"x\\\"]\\t,\""];

    private readonly Dictionary<string, ModelValue> _documents = [];

    private string Nil => protocol == 3 ? "_" : "$-1";

    /// <summary>The path of the last command.</summary>
    public ModelPath Path { get; private set; } = null!;

    /// <summary>Null if the key is missing.</summary>
    public string? TextOf(string key) => _documents.GetValueOrDefault(key)?.ToString();

    public (string[] Command, string Reply) Next()
    {
        string key = Keys[random.Next(Keys.Length)], other = Keys[random.Next(Keys.Length)];
        if (!_documents.TryGetValue(key, out var root) || random.Next(25) == 0 || TextOf(key)!.Length > 20 * longest)
        {
            Path = new ModelPath("$", [], [], null);
            _documents[key] = Value(depth: 3, isContainer: true);
            return ([random.Next(4) == 0 ? "JSON.MSET" : "JSON.SET", key, "$", TextOf(key)!], "+OK");
        }

        Path = ModelPath.Random(random, root);
        if (random.Next(40) > 0 || other == key) return OnPath(key, root);
        (_documents[other] = new ModelValue("")).Become(root);
        return (["COPY", key, other, "REPLACE"], ":1");
    }

    private static string Bulk(string text) => $"${text.Length}|{text}";

    private static string Array(IEnumerable<string> items)
    {
        string[] all = [.. items];
        return string.Join('|', all.Prepend($"*{all.Length}"));
    }

    private static int Nearest(int index, int length) => Math.Max(0, index < 0 ? length + index : Math.Min(index, length - 1));

    private static int LengthOf(ModelValue text) => ModelValue.Unescaped(text.Scalar).Length - 2;

    private ModelValue Value(int depth, bool isContainer = false)
    {
        int choice = isContainer ? random.Next(5) : random.Next(depth > 0 ? 0 : 5, 14);
        if (choice == 5) return new($"\"{random.GetString("abc", random.Next(random.Next(4) == 0 ? longest : 20))}\"");
        if (choice > 5) return new(Scalars[random.Next(Scalars.Length)]);
        var value = new ModelValue(choice < 3 ? "{" : "[");
        bool isLong = random.Next(8) == 0;
        for (int left = random.Next(isLong ? longest / 6 : 6); left > 0; left--)
        {
            string name = isLong && left > 4 ? $"m{left}" : ModelPath.Names[random.Next(ModelPath.Names.Length)];
            if (value.Member(name) is null) value.Insert(value.Children.Count, Value(isLong && left > 4 ? 0 : depth - 1), name);
        }

        return value;
    }

    private (string[], string) OnPath(string key, ModelValue root)
    {
        var value = Value(depth: 2);
        int first = random.Next(-4, 6), second = random.Next(-4, 40);
        // Most commands fit the type of a match.
        string kind = random.Next(3) == 0 ? "" : Path.Matches.FirstOrDefault()?.Kind ?? "";
        string[] names = (random.Next(8) == 0 ? "object array string boolean number".Split(' ')[random.Next(5)] : kind) switch
        {
            "object" => ["OBJKEYS", "OBJLEN", "MERGE", "SET"],
            "array" => ["ARRAPPEND", "ARRINSERT", "ARRINSERT", "ARRINDEX", "ARRLEN", "ARRPOP", "ARRTRIM"],
            "string" => ["STRAPPEND", "STRLEN"],
            "boolean" => ["TOGGLE"],
            "integer" or "number" => ["NUMINCRBY", "NUMMULTBY"],
            _ => ["SET", "SET", "SET", "GET", "GET", "MGET", "MERGE", "DEL", "FORGET", "CLEAR", "TYPE", "RESP"],
        };
        string name = names[random.Next(names.Length)];
        string condition = random.Next(8) switch { 0 => "NX", 1 => "XX", _ => "" };
        string operand = random.Next(3) switch { 0 => "-1", 1 => "2", _ => name == "NUMINCRBY" ? "0.5" : "1" };
        string added = $"\"{random.GetString("xy", random.Next(random.Next(4) == 0 ? longest : 5))}\\t\"";
        if (name == "ARRINDEX" && Path.Matches is [{ Children: [_, ..] some }, ..]) value.Become(some[random.Next(some.Count)]);
        (string[] arguments, string reply) = name switch
        {
            "SET" => (condition == "" ? [$"{value}"] : [$"{value}", condition], Write(value, condition, match => match.Become(value))),
            "MERGE" => ([$"{value}"], Write(value, "", match => match.Merge(value))),
            "GET" => ([], Text() ?? Error),
            "MGET" => ([], Array([Text() ?? Nil])),
            "DEL" or "FORGET" => ([], Delete(key, root)),
            "CLEAR" => ([], $":{Path.Outermost.Count(Clear)}"),
            "TYPE" => ([], (protocol == 3 ? "*1|" : "") + Read(null, match => Bulk(match.Kind), missing: Nil)),
            "RESP" => ([], Read(null, Nested)),
            "OBJKEYS" => ([], Read("object", match => Array(match.Children.Select(one => Bulk(ModelValue.Unescaped(one.Name)))), Nil)),
            "OBJLEN" => ([], Read("object", match => $":{match.Children.Count}", missing: Nil)),
            "ARRLEN" => ([], Read("array", match => $":{match.Children.Count}")),
            "STRLEN" => ([], Read("string", match => $":{LengthOf(match)}")),
            "ARRINDEX" => ([$"{value}", $"{first}", $"{second}"], Read("array", match => $":{IndexOf(match, value, first, second)}")),
            "STRAPPEND" => ([added], Change("string", match => Append(match, added))),
            "TOGGLE" => ([], Change("boolean", Toggle)),
            "ARRAPPEND" => ([$"{value}", "1"], Change("array", match => Insert(match, match.Children.Count, value))),
            "ARRINSERT" => ([$"{first}", $"{value}", "1"], InsertAll(first, value)),
            "ARRPOP" => ([$"{first}"], Change("array", match => Pop(match, first))),
            "ARRTRIM" => ([$"{first}", $"{second}"], Change("array", match => Trim(match, first, second))),
            _ => (new[] { operand }, Compute(new ModelValue(operand), adds: name == "NUMINCRBY")),
        };
        return ([$"JSON.{name}", key, Path.Text, .. arguments], reply);
    }

    private string? Text() =>
        !Path.IsLegacy ? Bulk($"[{string.Join(',', Path.Matches)}]") : Path.Matches is [var one, ..] ? Bulk($"{one}") : null;

    private string Nested(ModelValue value) => value.Kind switch
    {
        "null" => Nil,
        "boolean" => $"+{value.Scalar}",
        "string" => Bulk(ModelValue.Unescaped(value.Scalar[1..^1])),
        "array" => Array(value.Children.Select(Nested).Prepend("+[")),
        "object" => Array(value.Children.SelectMany(one => new[] { Bulk(ModelValue.Unescaped(one.Name)), Nested(one) }).Prepend("+{")),
        _ => NumberReply(value.Scalar),
    };

    private string NumberReply(string text)
    {
        string shortest = text.EndsWith(".0", StringComparison.Ordinal) ? text[..^2] : text;
        return !text.Contains('.') ? $":{text}" : protocol == 3 ? $",{shortest}" : Bulk(shortest);
    }

    private string Read(string? kind, Func<ModelValue, string> reply, string missing = Error) =>
        !Path.IsLegacy ? Array(Path.Matches.Select(match => (kind ?? match.Kind) == match.Kind ? reply(match) : Nil))
        : Path.Matches is not [var first, ..] ? missing
        : (kind ?? first.Kind) == first.Kind ? reply(first) : Error;

    /// <summary>Inner values are changed first.</summary>
    private string?[] Results(Predicate<ModelValue> fits, Func<ModelValue, string> change)
    {
        string?[] results = new string?[Path.Matches.Count];
        foreach (var (index, match) in Path.Matches.Index().OrderByDescending(pair => pair.Item.Depth))
            if (fits(match)) results[index] = change(match);
        return results;
    }

    private string Change(string kind, Func<ModelValue, string> change)
    {
        string?[] results = Results(match => match.Kind == kind, change);
        if (Path.IsLegacy) return results.LastOrDefault(result => result is not null) ?? Error;
        return Array(results.Select(result => result ?? Nil));
    }

    private string Write(ModelValue value, string condition, Action<ModelValue> write)
    {
        if (condition == (Path.Matches.Count > 0 ? "NX" : "XX")) return Nil;
        Path.Outermost.ForEach(write);
        if (Path.Matches.Count > 0) return "+OK";
        if (Path.Parent is null || Path.LastName is null) return Error;
        if (Path.Parent is not [{ Kind: "object" } parent]) return Nil;
        parent.Insert(parent.Children.Count, value, Path.LastName);
        return "+OK";
    }

    private string Delete(string key, ModelValue root)
    {
        var removed = Path.Outermost;
        foreach (var match in removed) match.Parent?.Children.Remove(match);
        if (removed.Contains(root) || (removed.Count > 0 && root.Children.Count == 0)) _documents.Remove(key);
        return $":{removed.Count}";
    }

    private static bool Clear(ModelValue value)
    {
        bool hasContent = value.IsNumber ? value.Number != 0 : value.Children.Count > 0;
        if (hasContent) value.Become(new ModelValue(value.IsNumber ? "0" : value.Scalar));
        return hasContent;
    }

    private static int IndexOf(ModelValue array, ModelValue wanted, int start, int stop)
    {
        int length = array.Children.Count, first = Nearest(start, length), end = stop > 0 ? Math.Min(stop, length) : length + stop;
        return end > first ? array.Children.FindIndex(first, end - first, wanted.Resembles) : -1;
    }

    private static string Append(ModelValue text, string added)
    {
        text.Scalar = text.Scalar[..^1] + added[1..];
        return $":{LengthOf(text)}";
    }

    private string Toggle(ModelValue value)
    {
        value.Scalar = value.Scalar == "true" ? "false" : "true";
        return Path.IsLegacy ? Bulk(value.Scalar) : value.Scalar == "true" ? ":1" : ":0";
    }

    private static string Insert(ModelValue array, int index, ModelValue value)
    {
        array.Insert(index, new ModelValue("1"));
        array.Insert(index, value);
        return $":{array.Children.Count}";
    }

    private string InsertAll(int index, ModelValue value) =>
        Path.Matches.Exists(match => match.Kind == "array" && Math.Abs(index) > match.Children.Count)
            ? Error
            : Change("array", match => Insert(match, index < 0 ? match.Children.Count + index : index, value));

    private string Pop(ModelValue array, int index)
    {
        if (array.Children.ElementAtOrDefault(Nearest(index, array.Children.Count)) is not { } element) return Nil;
        array.Children.Remove(element);
        return Bulk($"{element}");
    }

    private static string Trim(ModelValue array, int start, int stop)
    {
        var all = array.Children;
        var kept = start >= all.Count ? [] : all.Take(Nearest(stop, all.Count) + 1).Skip(Nearest(start, all.Count)).ToHashSet();
        all.RemoveAll(element => !kept.Contains(element));
        return $":{all.Count}";
    }

    private string Compute(ModelValue operand, bool adds)
    {
        string?[] results = Results(match => match.IsNumber, match =>
        {
            double result = adds ? match.Number + operand.Number : match.Number * operand.Number;
            bool isInteger = match.Kind == "integer" && operand.Kind == "integer";
            string text = isInteger ? $"{(long)result}" : result.ToString(CultureInfo.InvariantCulture);
            return match.Scalar = isInteger || text.Contains('.') ? text : text + ".0";
        });
        if (protocol == 3) return Array(results.Select(result => result is null ? Nil : NumberReply(result)));
        if (!Path.IsLegacy) return Bulk($"[{string.Join(',', results.Select(result => result ?? "null"))}]");
        return results.LastOrDefault(result => result is not null) is { } last ? Bulk(last) : Error;
    }
}
