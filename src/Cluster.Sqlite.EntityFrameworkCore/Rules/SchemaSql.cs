using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Metadata;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>
/// Refuses a computed column, a check or an index filter that means something else in SQLite. The exact form needs functions that the
/// sqlite3 shell may lack, so the error names them and the application decides.
/// </summary>
internal static class SchemaSql
{
    /// <param name="what">Begins the message.</param>
    /// <param name="result">The type of a computed column.</param>
    public static void RequireSameMeaning(string sql, string what, ITable? table, StoredType? result, DatabaseServer server)
    {
        var tokens = SqlText.Split($"SELECT {sql}")[0].Tokens;
        foreach (var (at, token) in tokens.Index())
        {
            if (token is "LOWER" or "UPPER" && tokens.ElementAtOrDefault(at + 1) == "(")
            {
                string function = token == "LOWER" ? RuleFunctions.Lower : RuleFunctions.Upper;
                throw Refusal(what, $"SQLite's {token} changes only ASCII letters. Write {function} in its place.");
            }

            if (token == "LIKE" && !MatchesAlike(string.Concat(tokens.Skip(at + 1).TakeWhile(next => next[0] == '\'')), server))
            {
                throw new NotSupportedException(
                    $"{what} has LIKE, which in SQLite ignores the case of ASCII letters only. Write GLOB, which minds the case, with * "
                    + $"for % and ? for _. To ignore the case, apply it to {RuleFunctions.Lower} of the text.");
            }
        }

        if (table is not null && InexactUse(sql, table, server) is { } cause)
            throw Refusal(what, $"{char.ToUpperInvariant(cause[0])}{cause[1..]}.");
        if (result is { Kind: ValueKind.Decimal, Rounds: true } && !tokens.Contains("DECIMAL_ROUND"))
            throw Refusal(what, $"SQLite would not round it. Write this in its place: decimal_round({sql}, {result.Scale ?? 0})");
    }

    /// <summary>Checks the expression on an empty table with the same columns.</summary>
    private static string? InexactUse(string sql, ITable table, DatabaseServer server)
    {
        using var empty = new SqliteConnection("Data Source=:memory:");
        empty.Open();
        var db = empty.Handle!;
        EntityFunctions.Register(db);
        var columns = table.Columns.Select(column =>
            $"{SqlText.Quote(column.Name)} {column.StoreType} COLLATE {StoredType.Named(column.StoreType)?.Collation ?? "BINARY"}");
        string definition = string.Join(", ", columns.Append(ServerRules.MarkOf(server)));
        string name = SqlText.Quote(table.Name);
        SqliteException.ThrowExceptionForRC(sqlite3_exec(db, $"CREATE TABLE {name} ({definition})"), db);
        return DecimalCheck.RefusalOf($"SELECT {sql}\nFROM {name}", db);
    }

    /// <summary>Whether the pattern is a literal, and has nothing that SQLite's LIKE reads in another way.</summary>
    private static bool MatchesAlike(string pattern, DatabaseServer server) => pattern != "" && (server == DatabaseServer.PostgreSql
        ? !pattern.Any(letter => char.IsAsciiLetter(letter) || letter == '\\')
        : pattern.All(letter => char.IsAscii(letter) && letter != '['));

    private static NotSupportedException Refusal(string what, string advice) => new(
        $"{what} would change its meaning. {advice}{Environment.NewLine}The sqlite3 shell lacks most of these functions, and cannot write "
        + "to a table that needs one of those. You can also leave this work to the application.");
}
