using System.Globalization;

namespace Cluster.Scenarios.Clients;

/// <summary>A JSON value as objects in memory, which commands change in place. It shares no code with the product.</summary>
internal sealed class ModelValue(string scalar)
{
    /// <summary>The text of a scalar, or the opening bracket.</summary>
    public string Scalar { get; set; } = scalar;

    public List<ModelValue> Children { get; private set; } = [];

    public ModelValue? Parent { get; private set; }

    /// <summary>That of a member, as it stands between its quotes.</summary>
    public string Name { get; private set; } = "";

    public int Depth => Parent is null ? 0 : Parent.Depth + 1;

    public double Number => double.Parse(Scalar, CultureInfo.InvariantCulture);

    public bool IsNumber => Kind is "integer" or "number";

    public string Kind => Scalar[0] switch
    {
        '{' => "object",
        '[' => "array",
        '"' => "string",
        'n' => "null",
        't' or 'f' => "boolean",
        _ => Scalar.Contains('.') ? "number" : "integer",
    };

    public IEnumerable<ModelValue> SelfAndInner => Children.SelectMany(child => child.SelfAndInner).Prepend(this);

    /// <summary>The test's strings have only these escapes.</summary>
    public static string Unescaped(string text) => text.Replace("\\\"", "\"").Replace("\\t", "\t");

    public ModelValue? Member(string name) => Kind == "object" ? Children.Find(child => child.Name == name) : null;

    public bool IsWithin(ModelValue other) => Parent is not null && (Parent == other || Parent.IsWithin(other));

    public void Insert(int index, ModelValue value, string name = "")
    {
        var copy = new ModelValue("") { Parent = this, Name = name };
        copy.Become(value);
        Children.Insert(index, copy);
    }

    public void Become(ModelValue value)
    {
        Scalar = value.Scalar;
        Children = [];
        foreach (var child in value.Children) Insert(Children.Count, child, child.Name);
    }

    public void Merge(ModelValue patch)
    {
        if (patch.Kind != "object" || Kind != "object") Become(patch.Kind == "object" ? new ModelValue("{") : patch);
        foreach (var change in patch.Kind == "object" ? patch.Children : [])
        {
            if (Member(change.Name) is null) Insert(Children.Count, new ModelValue("null"), change.Name);
            if (change.Kind == "null") Children.Remove(Member(change.Name)!);
            else Member(change.Name)!.Merge(change);
        }
    }

    public bool Resembles(ModelValue other) => Scalar == other.Scalar && Children.Count == other.Children.Count
        && Children.Select((child, i) => (Kind == "object" ? other.Member(child.Name) : other.Children[i])?.Resembles(child))
            .All(isSame => isSame == true);

    public override string ToString() => Kind switch
    {
        "object" => $"{{{string.Join(',', Children.Select(child => $"\"{child.Name}\":{child}"))}}}",
        "array" => $"[{string.Join(',', Children)}]",
        _ => Scalar,
    };
}

/// <summary>A random path, together with what it matches.</summary>
/// <param name="Parent">If it has only single names and indexes: what all but its last step match.</param>
/// <param name="LastName">Null unless its last step is a name.</param>
internal sealed record ModelPath(string Text, List<ModelValue> Matches, List<ModelValue>? Parent, string? LastName)
{
    public static readonly string[] Names = ["a", "b", "c", "d", "name_5", "q\\\"r"];

    public bool IsLegacy => Text[0] != '$';

    public bool IsRoot => Text is "$" or ".";

    /// <summary>A step has found nothing in some value.</summary>
    public bool HasMissed { get; private init; }

    public List<ModelValue> Outermost => [.. Matches.Distinct().Where(match => !Matches.Exists(match.IsWithin))];

    /// <summary>Most steps follow what the document has.</summary>
    public static ModelPath Random(Random random, ModelValue root)
    {
        var path = new ModelPath("$", [root], [], null);
        for (int left = random.Next(5); left > 0 && (path.Matches.Exists(match => match.Children.Count > 0) || random.Next(4) == 0); left--)
            path = path.Longer(random);
        return random.Next(4) > 0 ? path : path with { Text = path.IsRoot ? "." : path.Text[1..] };
    }

    private static IEnumerable<ModelValue> Elements(ModelValue value, params int[] indexes) => indexes
        .Select(index => value.Kind == "array" ? value.Children.ElementAtOrDefault(index < 0 ? value.Children.Count + index : index) : null)
        .OfType<ModelValue>();

    private static int Within(ModelValue value, int index) =>
        Math.Clamp(index < 0 ? value.Children.Count + index : index, 0, value.Children.Count);

    private ModelPath Longer(Random random)
    {
        var sample = Matches.Find(match => match.Children.Count > 0);
        int choice = random.Next(16), first = random.Next(-3, 4), second = random.Next(-3, 6), step = random.Next(1, 3);
        string name = sample?.Kind == "object" && random.Next(5) > 0
            ? sample.Children[random.Next(sample.Children.Count)].Name
            : Names[random.Next(Names.Length)];
        string member = name.Contains('\\') || random.Next(3) == 0 ? $"[\"{name}\"]" : $".{name}";
        return choice switch
        {
            0 => Then(random.Next(2) == 0 ? ".*" : "[*]", value => value.Children),
            1 => Then($"..{member.TrimStart('.')}", value => value.SelfAndInner.Select(inner => inner.Member(name)).OfType<ModelValue>()),
            2 => Then($"[{first},{second}]", value => Elements(value, first, second)),
            3 => Then($"[{first}:{second}:{step}]", value => Elements(value, [
                .. Enumerable.Range(0, Within(value, second)).Skip(Within(value, first)).Where((_, i) => i % step == 0)])),
            4 => Then($"[?(@>{first}&&@<={second})]",
                value => value.Children.Where(child => child.IsNumber && child.Number > first && child.Number <= second)),
            5 => Then($"[?(@{member}==true||@.a)]",
                value => value.Children.Where(child => child.Member(name)?.Scalar == "true" || child.Member("a") is not null)),
            _ when sample?.Kind == "array" => Then($"[{first}]", value => Elements(value, first), isStatic: true),
            _ => Then(member, value => value.Member(name) is { } found ? [found] : [], isStatic: true) with { LastName = name },
        };
    }

    private ModelPath Then(string step, Func<ModelValue, IEnumerable<ModelValue>> select, bool isStatic = false) =>
        new(Text + step, [.. Matches.SelectMany(select)], isStatic && Parent is not null ? Matches : null, null)
        {
            HasMissed = HasMissed || Matches.Exists(match => !select(match).Any()),
        };
}
