namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>A trigger of the database, with what its words say about updates.</summary>
internal sealed class Trigger(string name, string table, string sql)
{
    public string Name => name;

    public string Table => table;

    private IReadOnlyList<string> Tokens => field ??= SqlText.Split(sql)[0].Tokens;

    /// <summary>Such as UPDATE OF a, b.</summary>
    private string[] Event =>
        [.. Tokens.SkipWhile(token => token is not ("INSERT" or "UPDATE" or "DELETE")).TakeWhile(token => token != "ON")];

    /// <summary>Whether an UPDATE of that column alone runs it.</summary>
    public bool FiresOnUpdateOf(string column) => Event switch
    {
        ["UPDATE", "OF", .. var columns] => Array.Exists(columns, token => Names(token, column)),
        var words => words is ["UPDATE"],
    };

    /// <summary>Whether it runs on an UPDATE, and then assigns that column of its own table.</summary>
    public bool SetsOnUpdate(string column)
    {
        if (Event is not ["UPDATE", ..]) return false;
        bool isOwnTable = false;
        for (int i = 1; i + 2 < Tokens.Count; i++)
        {
            if (Tokens[i] is "SET" or ";") isOwnTable = Tokens[i] == "SET" && Names(Tokens[i - 1], table);
            if (isOwnTable && Tokens[i] is "SET" or "," && Names(Tokens[i + 1], column) && Tokens[i + 2] == "=") return true;
        }

        return false;
    }

    private static bool Names(string token, string name) => Statement.Bare(token).Equals(name, StringComparison.OrdinalIgnoreCase);
}
