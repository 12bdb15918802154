using Microsoft.EntityFrameworkCore.Metadata;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>
/// Refuses a computed column, a check or an index filter that means something else in SQLite. The exact form needs functions that the
/// sqlite3 shell lacks, so the error shows it and the application decides.
/// </summary>
internal static class SchemaSql
{
    /// <param name="what">Begins the message.</param>
    /// <param name="result">The type of a computed column.</param>
    public static void RequireSameMeaning(string sql, string what, ITable? table, StoredType? result, DatabaseServer server)
    {
        var tokens = SqlToken.Of(sql);
        foreach (var (token, next) in tokens.Zip(tokens.Skip(1)))
        {
            if (token.Word is "LOWER" or "UPPER" && next.Word == "(")
            {
                string function = token.Word == "LOWER" ? RuleFunctions.Lower : RuleFunctions.Upper;
                throw Refusal(what, $"SQLite's {token.Text} changes only ASCII letters. Write {function} in its place.");
            }

            if (token.Word == "LIKE" && !MatchesAlike(next, server))
            {
                throw new NotSupportedException(
                    $"{what} has LIKE, which in SQLite ignores the case of ASCII letters only. Write GLOB, which minds the case, with * "
                    + $"for % and ? for _. To ignore the case, apply it to {RuleFunctions.Lower} of the text.");
            }
        }

        // The application has chosen the functions itself.
        if (tokens.Exists(token => token.Word == "EF_ROUND") || sql.Contains($"COLLATE {RuleCollations.Decimal}")) return;
        var decimals = table?.Columns.Where(column => StoredType.Named(column.StoreType)?.Kind == ValueKind.Decimal) ?? [];
        string exact = DecimalSql.Rewrite(tokens, [.. decimals.Select(column => column.Name.ToUpperInvariant())], []);
        if (result is { Kind: ValueKind.Decimal, Rounds: true })
            exact = $"{RuleFunctions.Round}({exact}, {result.Scale ?? 0}, {(int)MidpointRounding.AwayFromZero})";
        if (exact != sql) throw Refusal(what, $"SQLite would not compute its decimals exactly. Write this in its place: {exact.Trim()}");
    }

    /// <summary>Whether the pattern has nothing that SQLite's LIKE reads in another way.</summary>
    private static bool MatchesAlike(SqlToken pattern, DatabaseServer server) => pattern.IsLiteral && (server == DatabaseServer.PostgreSql
        ? !pattern.Text.Any(letter => char.IsAsciiLetter(letter) || letter == '\\')
        : pattern.Text.All(letter => char.IsAscii(letter) && letter != '['));

    private static NotSupportedException Refusal(string what, string advice) => new(
        $"{what} would change its meaning. {advice}{Environment.NewLine}The sqlite3 shell lacks the functions that begin with ef_, so "
        + "it cannot write to a table that has them. You can also leave this work to the application.");
}
