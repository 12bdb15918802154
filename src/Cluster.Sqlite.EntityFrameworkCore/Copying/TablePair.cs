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
        foreach (var column in target.Columns.Where(column => !IsVersion(column)))
        {
            var partner = source.Columns.FirstOrDefault(other => NamesOf(other).Intersect(NamesOf(column)).Any());
            if (!IsComputed(column)) Written.Add(new(partner ?? throw Lacking("source", $"the column {Name}.{column.Name}"), column));
            else if (partner is not null) Computed.Add(new(partner, column));
        }

        Columns = [.. Written, .. Computed];
        var unused = source.Columns.Except(Columns.Select(pair => pair.Source));
        if (unused.FirstOrDefault(column => !IsVersion(column) && !IsComputed(column)) is { } left)
            throw Lacking("target", $"the column {source.Name}.{left.Name}");
    }

    public string Name => _target.Name;

    public List<ColumnPair> Written { get; } = [];

    /// <summary>The target computes these itself, and must get the source's values.</summary>
    public List<ColumnPair> Computed { get; } = [];

    /// <summary>The written ones come first.</summary>
    public List<ColumnPair> Columns { get; }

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

    /// <summary>In the order of the key, a commit changes only the end of the key's index. Otherwise it would rewrite most pages.</summary>
    public string SelectFromSource(ISqlGenerationHelper sql)
    {
        string select = $"SELECT {List(Columns.Select(pair => pair.Source))} FROM {sql.DelimitIdentifier(_source.Name, _source.Schema)}";
        return _source.PrimaryKey is { } key ? $"{select} ORDER BY {List(key.Columns)}" : select;

        string List(IEnumerable<IColumn> columns) => string.Join(", ", columns.Select(column => sql.DelimitIdentifier(column.Name)));
    }

    public object?[] ReadSource(DbDataReader reader)
    {
        object?[] row = new object?[Columns.Count];
        for (int i = 0; i < row.Length; i++)
        {
            try
            {
                row[i] = reader.IsDBNull(i) ? null : Columns[i].ReadSource(reader, i);
                if (row[i] is double.NaN or float.NaN) throw new FormatException("SQLite cannot store NaN.");
            }
            catch (Exception error) when (error is ArgumentException or InvalidCastException or OverflowException or FormatException)
            {
                throw new InvalidOperationException(
                    $"A value of {Name}.{Columns[i].Name} cannot be copied{PlaceOf(reader)}: {error.Message}", error);
            }
        }

        return row;
    }

    private static bool IsVersion(IColumn column) => RowVersion.Of(column) is { MayBeOurs: true };

    private static bool IsComputed(IColumn column) =>
        column.PropertyMappings.Any(mapping => mapping.Property.GetComputedColumnSql() is not null);

    private static HashSet<string> TypesOf(ITable table) => [.. table.EntityTypeMappings.Select(mapping => mapping.TypeBase.Name)];

    private static IEnumerable<string> NamesOf(IColumn column) => JsonDocuments.RootOf(column) is { } root
        ? [root.Name]
        : column.PropertyMappings.Select(mapping => $"{mapping.Property.DeclaringType.Name}.{mapping.Property.Name}");

    private static InvalidOperationException Lacking(string side, string what) =>
        new($"Nothing was copied, because the {side}'s model lacks {what}. Both contexts need the same entities and properties.");

    /// <summary>Names the present row by its key.</summary>
    private string PlaceOf(DbDataReader reader)
    {
        var key = Columns.Index().Where(column => _source.PrimaryKey?.Columns.Contains(column.Item.Source) == true)
            .Select(column => FormattableString.Invariant($"{column.Item.Source.Name} = {reader.GetValue(column.Index)}")).ToList();
        return key is [] ? "" : $" from the row with {string.Join(" and ", key)}";
    }
}
