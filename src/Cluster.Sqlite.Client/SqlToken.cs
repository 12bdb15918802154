using System.Text.RegularExpressions;

namespace Cluster.Sqlite.Client;

/// <summary>A whole literal, name or operator of SQL that is to be rewritten.</summary>
/// <param name="Blank">The spaces and comments before it.</param>
internal sealed partial record SqlToken(string Blank, string Text)
{
    private static readonly HashSet<string> Clauses =
        ["BY", "FROM", "HAVING", "JOIN", "LIMIT", "ON", "RETURNING", "SELECT", "SET", "USING", "VALUES", "WHERE", "WITH"];

    /// <summary>Those that can stand next to an expression.</summary>
    private static readonly HashSet<string> Keywords =
    [
        .. Clauses, "ALL", "AND", "AS", "BETWEEN", "CASE", "COLLATE", "DISTINCT", "ELSE", "END", "ESCAPE", "EXCEPT", "EXISTS", "GLOB",
        "GROUP", "IN", "INTERSECT", "IS", "LIKE", "MATERIALIZED", "NOT", "OFFSET", "OR", "ORDER", "THEN", "UNION", "WHEN",
    ];

    /// <summary>In upper case, with its quotes.</summary>
    public string Word { get; } = Text.ToUpperInvariant();

    public string Name => Statement.Bare(Text);

    public bool IsKeyword => Keywords.Contains(Word);

    public bool BeginsClause => Clauses.Contains(Word);

    public bool IsLiteral => Text is ['\'' or (>= '0' and <= '9'), ..] or ['x' or 'X', '\'', ..] or ['.', _, ..];

    public bool IsParameter => Text is ['@' or ':' or '$' or '?', ..];

    public bool IsName =>
        Text is [var first, ..] && (first is '"' or '`' or '[' or '_' || char.IsLetter(first)) && !IsKeyword && !IsLiteral;

    /// <summary>At least three empty ones end the list, so a reader may look ahead.</summary>
    public static List<SqlToken> Of(string sql) =>
        [.. Pattern().Matches(sql).Select(match => new SqlToken(match.Groups[1].Value, match.Groups[2].Value)), new("", ""), new("", "")];

    [GeneratedRegex(
        """
        ((?>\s+ | --[^\n]* | /\*.*?(?:\*/|\z))*)
        ([xX]?(?>'[^']*')+ | (?>"[^"]*")+ | `[^`]*` | \[[^\]]*\] | (?:[0-9]+\.?|\.[0-9])[0-9]*(?:[eE][-+]?[0-9]+)?\w*
            | [@:$?]?[\w$]+ | ->>? | \|\| | . | \z)
        """,
        RegexOptions.Singleline | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Pattern();
}
