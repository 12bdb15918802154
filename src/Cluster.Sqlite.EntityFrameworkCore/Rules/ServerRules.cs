using Microsoft.EntityFrameworkCore.Metadata;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>Where a model and its tables say whose rules they follow (docs/design/server-rules.md).</summary>
internal static class ServerRules
{
    /// <summary>The snapshots of migrations have it too.</summary>
    public const string Annotation = "Cluster:Rules";

    /// <summary>Null for SQLite's own rules.</summary>
    public static DatabaseServer? Of(IReadOnlyModel model) => model[Annotation] is string name ? Enum.Parse<DatabaseServer>(name) : null;

    /// <summary>A constraint in the definition of each table.</summary>
    public static string MarkOf(DatabaseServer server) => $"{RuledTables.Mark}{server}\" CHECK (1)";

    /// <summary>Refuses guards of those servers that SQLite's provider would accept and ignore.</summary>
    public static void RefuseIdleGuards(IModel model)
    {
        foreach (var entity in model.GetEntityTypes())
        {
            if (entity["SqlServer:IsTemporal"] is true)
                throw new NotSupportedException($"{entity.DisplayName()} is temporal, but SQLite keeps no history. Remove IsTemporal.");
            if (entity.GetIndexes().Any(index => index.IsUnique && index["Npgsql:NullsDistinct"] is false))
            {
                throw new NotSupportedException(
                    $"{entity.DisplayName()} has an index with AreNullsDistinct(false), but SQLite's unique indexes allow many nulls. "
                    + "Remove that call, and index a computed column that replaces the null.");
            }
        }

        foreach (var column in model.GetRelationalModel().Tables.SelectMany(table => table.Columns))
        {
            foreach (var mapping in column.PropertyMappings) RefuseIdleIdentity(column, mapping.Property);
        }
    }

    /// <summary>SQLite counts only a key of one column, from 1 and in steps of 1.</summary>
    private static void RefuseIdleIdentity(IColumn column, IProperty property)
    {
        string name = $"{column.Table.Name}.{column.Name}";
        var type = Nullable.GetUnderlyingType(property.ClrType) ?? property.ClrType;
        bool isInteger = !type.IsEnum && Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.UInt64;
        bool hasSource = property.GetDefaultValueSql() is not null || property.GetValueGeneratorFactory() is not null
            || property.FindAnnotation(RelationalAnnotationNames.DefaultValue) is not null || property.GetComputedColumnSql() is not null;
        object? strategy = property["Npgsql:ValueGenerationStrategy"] ?? property["SqlServer:ValueGenerationStrategy"];
        bool isIdentity = $"{strategy}" is not ("" or "None") || (isInteger && property.ValueGenerated == ValueGenerated.OnAdd);
        if (isIdentity && !hasSource && !(column.Table.PrimaryKey?.Columns is [var key] && key == column))
        {
            throw new NotSupportedException(
                $"{name} is an identity column, but SQLite generates only a primary key of one column. Make it that key, or replace "
                + "its identity call by ValueGeneratedNever and set the value in the application.");
        }

        if (property["Npgsql:IdentitySequenceOptions"] is not null || property["SqlServer:IdentitySeed"] is not (null or 1 or 1L)
            || property["SqlServer:IdentityIncrement"] is not (null or 1))
        {
            throw new NotSupportedException(
                $"{name} has identity options, which SQLite lacks. Remove them. Keys continue after the highest one in the table. "
                + $"To begin an empty table at 10000, run INSERT INTO sqlite_sequence VALUES ('{column.Table.Name}', 9999).");
        }
    }
}
