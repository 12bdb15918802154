using System.CommandLine;

namespace Cluster.Node.Import;

/// <summary>The option --db: the number that each database gets on the other side.</summary>
internal sealed class DatabaseMap
{
    private readonly SortedList<long, int> _targets = [];

    public DatabaseMap(string[] pairs)
    {
        foreach (string pair in pairs.SelectMany(list => list.Split(',')))
        {
            if (pair.Split(':') is not [var left, var right] || !uint.TryParse(left, out uint from) || !byte.TryParse(right, out byte to)
                || to >= Databases.Count)
            {
                throw new NodeRefusedException($"--db: expected FROM:TO with TO below {Databases.Count}, such as 0:1, got '{pair}'");
            }

            if (IsNamed(to) || !_targets.TryAdd(from, to)) throw new NodeRefusedException($"--db: '{pair}' names a database again");
        }
    }

    public Selection Selection { get; init; } = new([], []);

    public bool IsIdentity => _targets.Count == 0 && Selection.Databases.Count == 0;

    public static Option<string[]> Option() => new("--db")
    {
        Description = "Gives a database another number; may be repeated. The others keep theirs.",
        HelpName = "FROM:TO",
        DefaultValueFactory = _ => [],
    };

    public static string Homeless(long database) => $"database {database} needs a free number below 16 (--db {database}:N)";

    public bool IsNamed(int target) => _targets.ContainsValue(target);

    /// <summary>Whether the user has named a database that comes with this number.</summary>
    public bool IsChosen(int target) => _targets.Keys.Concat(Selection.Databases).Any(database => Of(database) == target);

    /// <summary>Null if it is not selected, or its number is too high or was given to another.</summary>
    public int? Of(long database) => !Selection.Has(database) ? null : _targets.TryGetValue(database, out int to) ? to
        : database is >= 0 and < Databases.Count && !IsNamed((int)database) ? (int)database : null;

    public override string ToString() => string.Join(',', _targets.Select(pair => $"{pair.Key}:{pair.Value}")) + Selection;
}
