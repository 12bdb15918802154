using System.Data.Common;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Cluster.Sqlite.EntityFrameworkCore.Copying;

/// <summary>A table in both models. Entities and properties match by name, so the tables and columns may be named differently.</summary>
internal sealed class TablePair
{
    private readonly ITable _source, _target;

    private TablePair(ITable source, ITable target)
    {
        (_source, _target) = (source, target);
        foreach (var column in target.Columns.Where(column => !IsGenerated(column)))
        {
            var partner = source.Columns.FirstOrDefault(other => NamesOf(other).Intersect(NamesOf(column)).Any());
            Columns.Add(new(partner ?? throw Lacking("source", $"the column {Name}.{column.Name}"), column));
        }

        if (source.Columns.Except(Columns.Select(pair => pair.Source)).FirstOrDefault(column => !IsGenerated(column)) is { } left)
            throw Lacking("target", $"the column {source.Name}.{left.Name}");
    }

    public string Name => _target.Name;

    public List<ColumnPair> Columns { get; } = [];

    public string ColumnList => string.Join(", ", Columns.Select(column => SqlText.Quote(column.Name)));

    public string? Key =>
        _target.PrimaryKey is { } key ? string.Join(", ", key.Columns.Select(column => SqlText.Quote(column.Name))) : null;

    public static List<TablePair> All(IModel source, IModel target)
    {
        var unused = source.GetRelationalModel().Tables.ToList();
        List<TablePair> pairs = [];
        foreach (var table in target.GetRelationalModel().Tables)
        {
            // An entity that is split has the same types in several tables.
            var alike = unused.FindAll(other => TypesOf(other).SetEquals(TypesOf(table)));
            var partner = alike.Find(other => other.Name == table.Name) ?? alike.FirstOrDefault();
            pairs.Add(new(partner ?? throw Lacking("source", $"the entities of the table {table.Name}"), table));
            unused.Remove(partner);
        }

        return unused is [var left, ..] ? throw Lacking("target", $"the entities of the table {left.Name}") : pairs;
    }

    public string SelectFromSource(ISqlGenerationHelper sql) =>
        $"SELECT {string.Join(", ", Columns.Select(column => sql.DelimitIdentifier(column.Source.Name)))} "
        + $"FROM {sql.DelimitIdentifier(_source.Name, _source.Schema)}";

    public object?[] ReadSource(DbDataReader reader)
    {
        object?[] row = new object?[Columns.Count];
        for (int i = 0; i < row.Length; i++)
        {
            try
            {
                row[i] = reader.IsDBNull(i) ? null : Columns[i].ReadSource(reader, i);
            }
            catch (Exception error) when (error is ArgumentException or InvalidCastException or OverflowException or FormatException)
            {
                throw new InvalidOperationException($"A value of {Name}.{Columns[i].Name} cannot be copied: {error.Message}", error);
            }
        }

        return row;
    }

    /// <summary>The target computes these itself.</summary>
    private static bool IsGenerated(IColumn column) => RowVersion.Of(column) is { IsOurs: true }
        || column.PropertyMappings.Any(mapping => mapping.Property.GetComputedColumnSql() is not null);

    private static HashSet<string> TypesOf(ITable table) => [.. table.EntityTypeMappings.Select(mapping => mapping.TypeBase.Name)];

    private static IEnumerable<string> NamesOf(IColumn column) => JsonDocuments.RootOf(column) is { } root
        ? [root.Name]
        : column.PropertyMappings.Select(mapping => $"{mapping.Property.DeclaringType.Name}.{mapping.Property.Name}");

    private static InvalidOperationException Lacking(string side, string what) =>
        new($"Nothing was copied, because the {side}'s model lacks {what}. Both contexts need the same entities and properties.");
}
