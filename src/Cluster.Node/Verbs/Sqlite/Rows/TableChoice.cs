namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>The tables that the user has named.</summary>
/// <param name="names">Empty for all.</param>
internal sealed class TableChoice(IReadOnlyList<string> names)
{
    public bool IsAll => names.Count == 0;

    public bool Has(string table) => IsAll || names.Any(name => Table.IsSameName(name, table));

    /// <exception cref="NodeRefusedException">A name is not that of one of these tables.</exception>
    public void Check(IEnumerable<Table> tables, string database, string when)
    {
        if (names.FirstOrDefault(name => !tables.Any(table => Table.IsSameName(table.Name, name))) is { } unknown)
            throw new NodeRefusedException($"{database} had no table {SqlValues.ShowName(unknown)} {when}; nothing was changed");
    }
}
