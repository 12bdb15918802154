using System.Text;

namespace Cluster.Sqlite.Client;

/// <summary>Splits a command, because Hrana takes one statement at a time. SQLite's own parser would need the schema.</summary>
internal static class SqlText
{
    private const char ByteOrderMark = '\uFEFF';

    public static Statement[] Split(string sql)
    {
        if (sql.Contains('\0')) throw new InvalidOperationException("The SQL has a NUL character. Pass such text as a parameter.");
        var statements = new List<Statement>();
        var tokens = new List<string>();
        int start = 0;
        for (int at = 0, end; at < sql.Length; at = end)
        {
            end = EndOfBlank(sql, at);
            if (end > at) continue;
            end = EndOfToken(sql, at);
            if (tokens.Count == 0) start = at;
            if (sql[at] != ';' || IsInTrigger(tokens))
            {
                tokens.Add(char.IsAsciiLetter(sql[at]) ? sql[at..end].ToUpperInvariant() : sql[at..end]);
            }
            else if (tokens.Count > 0)
            {
                statements.Add(new(sql[start..at], tokens));
                tokens = [];
            }
        }

        if (tokens.Count > 0) statements.Add(new(sql[start..], tokens));
        return [.. statements];
    }

    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"")}\"";

    private static bool IsInTrigger(List<string> tokens) => tokens is ["CREATE" or "EXPLAIN", ..] and not [.., ";", "END"]
        && tokens.Take(6).FirstOrDefault(word => word is not ("EXPLAIN" or "QUERY" or "PLAN" or "CREATE" or "TEMP" or "TEMPORARY"))
            is "TRIGGER";

    private static int EndOfBlank(string sql, int at) => sql.AsSpan(at) switch
    {
        [' ' or '\t' or '\r' or '\n' or '\f' or ByteOrderMark, ..] => at + 1,
        ['-', '-', ..] => After(sql, "\n", at),
        ['/', '*', ..] => After(sql, "*/", at + 2),
        _ => at,
    };

    /// <summary>Each text, number and blob becomes a question mark, and comments are left out.</summary>
    public static string WithoutLiterals(string sql)
    {
        var text = new StringBuilder(sql.Length);
        for (int at = 0, end; at < sql.Length; at = end)
        {
            end = EndOfBlank(sql, at);
            bool isBlank = end > at;
            if (!isBlank) end = EndOfToken(sql, at);
            if (isBlank) text.Append(text is [.., ' '] ? "" : " ");
            else if (sql[at] == '\'' || char.IsAsciiDigit(sql[at])) text.Append(text is [.., '?'] ? "" : "?");
            else text.Append(sql, at, end - at);
        }

        return text.ToString();
    }

    // A doubled quote reads as two quoted tokens in a row, which does no harm here.
    private static int EndOfToken(string sql, int at)
    {
        char first = sql[at++];
        if (first is '\'' or '"' or '`' or '[') return After(sql, first == '[' ? "]" : first.ToString(), at);
        if (!IsOfWord(first) && first is not ('@' or ':' or '?')) return at;
        while (at < sql.Length && (first == '?' ? char.IsAsciiDigit(sql[at]) : IsOfWord(sql[at]))) at++;
        return at;
    }

    private static bool IsOfWord(char letter) => char.IsAsciiLetterOrDigit(letter) || letter is '_' or '$' or > '\x7f';

    private static int After(string sql, string end, int from) =>
        sql.IndexOf(end, from, StringComparison.Ordinal) is >= 0 and var at ? at + end.Length : sql.Length;
}
