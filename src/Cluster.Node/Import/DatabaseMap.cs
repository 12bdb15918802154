using System.CommandLine;

namespace Cluster.Node.Import;

/// <summary>The option --db: the number that each database gets on the other side.</summary>
internal sealed class DatabaseMap
{
    private const string Raising = "CONFIG SET databases gives it more";

    private readonly SortedList<long, int> _targets = [];

    public DatabaseMap(string[] pairs)
    {
        foreach (string pair in pairs.SelectMany(list => list.Split(',')))
        {
            if (pair.Split(':') is not [var left, var right] || !uint.TryParse(left, out uint from) || !byte.TryParse(right, out byte to)
                || to >= Databases.CountMax)
            {
                throw new NodeRefusedException($"--db: expected FROM:TO with TO below {Databases.CountMax}, such as 0:1, got '{pair}'");
            }

            if (IsNamed(to) || !_targets.TryAdd(from, to)) throw new NodeRefusedException($"--db: '{pair}' names a database again");
        }
    }

    public Selection Selection { get; init; } = new([], []);

    /// <summary>How many databases the other side has.</summary>
    /// <exception cref="NodeRefusedException">A database is mapped beyond them.</exception>
    public int Count
    {
        get;
        set => field = _targets.Values.All(to => to < value) ? value
            : throw new NodeRefusedException($"--db: the cluster has {value} databases. {Raising}");
    } = Databases.Usual;

    public bool IsIdentity => _targets.Count == 0 && Selection.Databases.Count == 0;

    public static Option<string[]> Option() => new("--db")
    {
        Description = "Gives a database another number; may be repeated. The others keep theirs.",
        HelpName = "FROM:TO",
        DefaultValueFactory = _ => [],
    };

    public string Homeless(long database) => $"database {database} needs a free number below {Count} (--db {database}:N)"
        + (database >= Count && database < Databases.CountMax ? $". {Raising}" : "");

    public bool IsNamed(int target) => _targets.ContainsValue(target);

    /// <summary>Whether the user has named a database that comes with this number.</summary>
    public bool IsChosen(int target) => _targets.Keys.Concat(Selection.Databases).Any(database => Of(database) == target);

    /// <summary>Null if it is not selected, or its number is too high or was given to another.</summary>
    public int? Of(long database) => !Selection.Has(database) ? null : _targets.TryGetValue(database, out int to) ? to
        : database >= 0 && database < Count && !IsNamed((int)database) ? (int)database : null;

    public override string ToString() => string.Join(',', _targets.Select(pair => $"{pair.Key}:{pair.Value}")) + Selection;
}
