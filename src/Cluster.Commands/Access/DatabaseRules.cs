using System.Globalization;
using Cluster.Commands.SortedSets;

namespace Cluster.Commands.Access;

/// <summary>The databases that a selector allows: `alldbs`, `resetdbs` or `db=1,2`.</summary>
/// <param name="Listed">In rising order; null allows all. It may name databases that only another server has.</param>
internal readonly record struct DatabaseRules(int[]? Listed)
{
    /// <summary>Reads what follows `db=`. Returns the reason if it is invalid, or null.</summary>
    public static string? Parse(string list, ref DatabaseRules rules)
    {
        var listed = new SortedSet<int>();
        foreach (string word in list.Split(','))
        {
            if (!long.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long database))
                return Selector.SyntaxError;
            if (database is < 0 or > int.MaxValue) return "The provided database ID is out of range";
            listed.Add((int)database);
        }

        rules = new DatabaseRules([.. listed]);
        return null;
    }

    public bool Allow(int database) => Listed is null || Array.BinarySearch(Listed, database) >= 0;

    /// <summary>Unlike in Valkey 9.1, MOVE and COPY need the selected database too, and not only the one that they name.</summary>
    /// <param name="selected">The database in which the command runs.</param>
    /// <param name="count">How many databases there are.</param>
    public Denial? Check(CommandInfo command, AclCategory categories, CommandArguments arguments, int selected, int count)
    {
        if (Listed is null) return null;
        for (int i = 1; i < arguments.Count && command.Name is "select" or "swapdb" or "move" or "copy"; i++)
        {
            bool namesOne = command.Name switch { "move" => i == 2, "copy" => i > 3 && arguments.Is(i - 1, "DB"u8), _ => true };
            // The command itself refuses what is no database.
            if (!namesOne || !StrictInteger.TryParse(arguments[i], out long named) || named < 0 || named >= count) continue;
            if (!Allow((int)named)) return new Denial(DenialReason.Database, command, i);
        }

        bool isAllowed = command.Name switch
        {
            "flushall" => Enumerable.Range(0, count).All(Allow),
            "swapdb" => true,
            "cluster|countkeysinslot" or "cluster|getkeysinslot" => Allow(selected),
            "watch" or "eval" or "evalsha" or "eval_ro" or "evalsha_ro" or "fcall" or "fcall_ro" => Allow(selected),
            _ => Allow(selected) || (categories & (AclCategory.Keyspace | AclCategory.Read | AclCategory.Write)) == 0,
        };
        return isAllowed ? null : new Denial(DenialReason.Database, command, 0);
    }

    public override string ToString() => Listed switch
    {
        null => "alldbs",
        [] => "resetdbs",
        _ => "db=" + string.Join(',', Listed),
    };
}
