using System.Text.RegularExpressions;

namespace Cluster.Server.Redis.Catalog;

/// <summary>An argument in the form of COMMAND DOCS. redis-cli builds its hints and its help from them.</summary>
/// <param name="Token">The word that precedes the value. A `pure-token` is only that word.</param>
internal sealed record SyntaxArgument(string Name, string Type, string? Token = null)
{
    public SyntaxArgument[] Parts { get; init; } = [];

    public bool IsOptional { get; init; }

    public bool IsMultiple { get; init; }

    /// <summary>Each repetition has the token again.</summary>
    public bool RepeatsToken { get; init; }

    /// <summary>The fewest words that a client sends for it.</summary>
    public int WordsMin => IsOptional ? 0 : (Token is null ? 0 : 1) + Type switch
    {
        "pure-token" => 0,
        "oneof" => Parts.Min(part => part.WordsMin),
        "block" => Parts.Sum(part => part.WordsMin),
        _ => 1,
    };
}

/// <summary>
/// Parses the syntax lines of the command table. `[a]` is optional, `&lt;a | b&gt;` is a choice, and `...` repeats what precedes it in its
/// brackets. A word without lower-case letters is sent as it is. Any other word names a value, and its name gives its type.
/// </summary>
internal sealed partial class CommandSyntax
{
    private const string Ellipsis = "...";

    private readonly Queue<string> _words;

    private CommandSyntax(string line) => _words = new(Words().Matches(line).Select(match => match.Value));

    /// <exception cref="FormatException">A bracket is missing, or something is empty.</exception>
    public static SyntaxArgument[] Parse(string line)
    {
        var choices = new CommandSyntax(line).Choices(closing: null);
        return choices is [var only] ? [.. only] : throw new FormatException($"a choice needs brackets: {line}");
    }

    private List<List<SyntaxArgument>> Choices(string? closing)
    {
        List<List<SyntaxArgument>> choices = [[]];
        while (_words.TryDequeue(out string? word))
        {
            var sequence = choices[^1];
            bool ends = word == closing || word is "|" or "]" or Ellipsis;
            if (ends && (sequence.Count == 0 || (word == "]" && closing != "]"))) throw new FormatException($"'{word}' is out of place");
            if (word == closing) return choices;
            if (word == "|") choices.Add([]);
            else if (word == "<") sequence.Add(Group(Choices(">")));
            else if (word == "[") AddOptional(sequence, Group(Choices("]")));
            else if (word != Ellipsis) sequence.Add(Word(word));
            else if (closing is null) sequence[^1] = sequence[^1] with { IsMultiple = true };
            else choices[^1] = [Repeat(sequence)];
        }

        return closing is null ? choices : throw new FormatException($"'{closing}' is missing");
    }

    /// <summary>`a b [a b ...]` is one required argument that may be repeated.</summary>
    private static void AddOptional(List<SyntaxArgument> sequence, SyntaxArgument added)
    {
        for (int from = sequence.Count - 1; added.IsMultiple && from >= 0; from--)
        {
            if (Shape(Join(sequence[from..])) != Shape(added)) continue;
            sequence.RemoveRange(from, sequence.Count - from);
            sequence.Add(added);
            return;
        }

        sequence.Add(added with { IsOptional = true });
    }

    private static string Shape(SyntaxArgument argument) =>
        $"{argument.Token} {argument.Name}({string.Concat(argument.Parts.Select(Shape))})";

    private static SyntaxArgument Repeat(List<SyntaxArgument> sequence)
    {
        var joined = Join(sequence);
        return joined with { IsMultiple = true, RepeatsToken = joined.Token is not null };
    }

    private static SyntaxArgument Group(List<List<SyntaxArgument>> choices) => choices is [var only]
        ? Join(only)
        : new SyntaxArgument("choice", "oneof") { Parts = [.. choices.Select(Join)] };

    private static SyntaxArgument Join(List<SyntaxArgument> sequence) => sequence switch
    {
        [var only] => only,
        [{ Type: "pure-token", IsOptional: false } first, { Token: null, IsOptional: false } value] => value with { Token = first.Token },
        [{ Type: "pure-token", IsOptional: false } first, .. var rest] => new(first.Name, "block", first.Token) { Parts = [.. rest] },
        _ => new(string.Join('-', sequence.Select(part => part.Name)), "block") { Parts = [.. sequence] },
    };

    private static SyntaxArgument Word(string word) =>
        word.Any(char.IsLower) ? new(word, TypeOf(word)) : new(word.ToLowerInvariant(), "pure-token", word);

    private static string TypeOf(string name) => name switch
    {
        "key" or "key1" or "key2" or "newkey" or "source" or "destination" or "sourcekey" or "destkey" or "src" or "dst" => "key",
        "pattern" => "pattern",
        "count" or "cursor" or "index" or "offset" or "numkeys" or "seconds" or "milliseconds" or "protover" or "bits" or "limit" or "rank"
            or "decrement" or "client-id" or "numreplicas" or "ttl" => "integer",
        "score" or "weight" or "longitude" or "latitude" or "radius" or "width" or "height" => "double",
        _ => name.StartsWith("unix-time", StringComparison.Ordinal) ? "unix-time" : "string",
    };

    [GeneratedRegex(@"[\[\]<>|]|[^\[\]<>|\s]+")]
    private static partial Regex Words();
}
