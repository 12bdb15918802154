using static Cluster.Node.Verbs.Sqlite.Rows.LocalDatabase;
using static Cluster.Node.Verbs.Sqlite.Rows.SqlValues;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>
/// A foreign key, and the queries that check it. A rewrite must check it itself: if SQLite did, its actions would change other rows.
/// As in SQLite, values are compared with the affinity and collation of the parent's columns.
/// </summary>
/// <param name="Collations">Of the parent's columns. Null if the parent or those columns are missing, so that no parent can exist.</param>
internal sealed record ForeignKey(Table Child, string[] From, string Parent, string[] To, string[]? Collations)
{
    private string Joins => string.Join(" AND ", To.Zip(From, (to, from) => $"p.{Quote(to)} = +c.{Quote(from)}"));

    private string LacksParent => Collations is null ? "1" : $"NOT EXISTS (SELECT 1 FROM {Quote(Parent)} AS p WHERE {Joins})";

    public static List<ForeignKey> ReadAll(LocalDatabase database) =>
        [.. database.Tables.Where(table => table.Kind == TableKind.Ordinary).SelectMany(table => Read(database, table))];

    /// <summary>Whether it can be followed between these versions of its tables.</summary>
    public bool Links(Table parent, Table child) =>
        Collations is not null && parent.Key.Length > 0 && parent.HasColumns(To) && child.HasColumns(From);

    /// <summary>Returns a row if the child with that key refers to a parent that does not exist.</summary>
    public Query IsOrphan(Table child, object?[] key)
    {
        string refers = string.Join(" AND ", From.Select(from => $"c.{Quote(from)} NOT NULL"));
        return new($"SELECT 1 FROM {Quote(child.Name)} AS c WHERE {child.HasKey("c")} AND {refers} AND {LacksParent}", key);
    }

    /// <summary>Returns a row if a child refers to these values, and no parent has them.</summary>
    public Query HasOrphans(object?[] values) =>
        new($"SELECT 1 FROM {Quote(Child.Name)} AS c WHERE {Are("c", From, values)} AND {LacksParent} LIMIT 1", values);

    /// <summary>Returns a row if more children than that refer to these values.</summary>
    public Query HasMoreChildren(object?[] values, long count) => new(
        $"SELECT 1 FROM {Quote(Child.Name)} AS c WHERE {Are("c", From, values)} LIMIT 1 OFFSET ?{values.Length + 1}", [.. values, count]);

    /// <summary>Returns the values to which the children of that parent refer.</summary>
    public Query ValuesOf(Table parent, object?[] key) =>
        new($"SELECT {string.Join(", ", To.Select(Quote))} FROM {Quote(parent.Name)} AS p WHERE {parent.HasKey("p")}", key);

    /// <summary>Returns the key of the parent of a child.</summary>
    public Query ParentOf(Table parent, Table child, object?[] key)
    {
        string tables = $"{Quote(child.Name)} AS c, {Quote(parent.Name)} AS p";
        return new($"SELECT {parent.KeyColumns("p")} FROM {tables} WHERE {child.HasKey("c")} AND {Joins}", key);
    }

    /// <summary>Returns the key of the parent that has these values.</summary>
    public Query ParentWith(Table parent, object?[] values) =>
        new($"SELECT {parent.KeyColumns("p")} FROM {Quote(parent.Name)} AS p WHERE {Are("p", To, values)}", values);

    /// <summary>Returns the keys of the children that refer to these values.</summary>
    public Query ChildrenWith(Table child, object?[] values)
    {
        string key = child.Key.Length > 0 ? child.KeyColumns("c") : "NULL";
        return new($"SELECT {key} FROM {Quote(child.Name)} AS c WHERE {Are("c", From, values)}", values);
    }

    private static IEnumerable<ForeignKey> Read(LocalDatabase database, Table child)
    {
        const string Sql = "SELECT id, [table], [from], [to] FROM pragma_foreign_key_list(?1) ORDER BY id, seq";
        foreach (var columns in database.Rows(new(Sql, child.Name)).ToList().GroupBy(row => row[0]))
        {
            string name = TextOf(columns.First()[1]);
            var parent = database.Find(name);
            string[] from = [.. columns.Select(row => TextOf(row[2]))];
            string[] to = [.. columns.Select(row => row[3]).OfType<string>()];
            if (to.Length == 0 && parent is { KeyKind: not KeyKind.Rowid }) to = [.. parent.Key.Select(part => part.Column)];
            bool isSound = parent is not null && to.Length == from.Length && parent.HasColumns(to);
            yield return new(child, from, name, to, isSound ? [.. to.Select(column => database.CollationOf(name, column))] : null);
        }
    }

    /// <summary>The cast gives a number its affinity, so that a child that has it as text matches too.</summary>
    private string Are(string alias, string[] columns, object?[] values) => string.Join(" AND ", columns.Select((column, i) =>
    {
        string value = values[i] is long or double ? $"CAST(?{i + 1} AS NUMERIC)" : $"?{i + 1}";
        return $"{alias}.{Quote(column)} = {value} COLLATE {Quote(Collations![i])}";
    }));
}
