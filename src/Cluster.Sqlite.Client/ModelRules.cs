namespace Cluster.Sqlite.Client;

/// <summary>The rules for which a model has written a statement and its values (docs/design/server-rules.md).</summary>
/// <param name="Server">Empty for SQLite's own rules.</param>
/// <param name="Tables">Those of them that exist must follow the same rules.</param>
internal sealed record ModelRules(string Server, string[] Tables)
{
    public static string Disagreement(string table, string stored, string server) =>
        $"The table {table} was created {(stored == "" ? "without UseRulesOf" : $"with UseRulesOf(DatabaseServer.{stored})")}, but the "
        + $"model {(server == "" ? "lacks that call" : $"has UseRulesOf(DatabaseServer.{server})")}, so its values would be misread. "
        + "To change the rules, replace all migrations by a new one, create a new database, and fill it with Database.CopyFromAsync.";

    /// <summary>Equal only for equal rules and tables.</summary>
    public override string ToString() => string.Join(' ', Tables.Prepend(Server).Select(SqlText.Quote));
}
