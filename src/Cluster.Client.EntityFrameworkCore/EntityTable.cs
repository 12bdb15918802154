using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Cluster.Client.EntityFrameworkCore;

/// <summary>The one table whose rows have all values of an entity type, with its subtypes and what they own.</summary>
/// <param name="Columns">Those that the types use.</param>
internal sealed record EntityTable(string Name, string[] Columns)
{
    /// <exception cref="InvalidOperationException">One row of a feed is not enough to load an entity.</exception>
    public static EntityTable Of(IEntityType entity)
    {
        if (entity.IsOwned()) throw Refusal("is owned. Follow its owner");
        if (entity.FindPrimaryKey() is null) throw Refusal("has no key");
        IEntityType[] parts = [.. PartsOf(entity)];
        if (parts.Any(part => (part.GetViewName() ?? part.GetSqlQuery() ?? part.GetFunctionName()) is not null))
            throw Refusal("is read from a view or a query");
        ITable[] tables = [.. parts.SelectMany(part => part.GetTableMappings()).Select(mapping => mapping.Table).Distinct()];
        if (tables is not [var table])
        {
            throw Refusal(tables is [] ? "has no table" : $"lies in the tables {string.Join(" and ", tables.Select(one => one.Name))}. "
                + "Map what it owns with ToJson and its hierarchy to one table, or follow an entity type for each table");
        }

        IColumn[] columns = [.. table.Columns.Where(column => IsUsed(column, parts))];
        if (Array.Find(columns, IsVirtual) is { } computed)
            throw Refusal($"has the computed column {computed.Name}, which no feed has. Give it stored: true");
        return new(table.Name, Array.ConvertAll(columns, column => column.Name));

        InvalidOperationException Refusal(string cause) => new($"A subscription cannot follow {entity.DisplayName()}, which {cause}.");
    }

    private static IEnumerable<IEntityType> PartsOf(IEntityType entity) => entity.GetDerivedTypesInclusive().SelectMany(type => type
        .GetNavigations().Where(navigation => navigation is { ForeignKey.IsOwnership: true, IsOnDependent: false })
        .SelectMany(navigation => PartsOf(navigation.TargetEntityType)).Prepend(type));

    /// <summary>A column of JSON has no property. Another may belong only to a sibling, or to a type that shares the table.</summary>
    private static bool IsUsed(IColumn column, IEntityType[] parts) => column.PropertyMappings.Count == 0
        || column.PropertyMappings.Any(mapping => parts.Contains(mapping.TableMapping.TypeBase.ContainingEntityType));

    private static bool IsVirtual(IColumn column) =>
        column.PropertyMappings.Count > 0 && column.ComputedColumnSql is not null && column.IsStored != true;
}
