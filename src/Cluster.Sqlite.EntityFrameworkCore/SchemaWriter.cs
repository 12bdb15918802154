using Cluster.Sqlite.EntityFrameworkCore.Rules;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Migrations.Operations;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Adds the triggers of row versions to a migration's SQL, and the collations and checks of another server's rules.</summary>
internal sealed class SchemaWriter(MigrationsSqlGeneratorDependencies dependencies, IRelationalAnnotationProvider annotations)
    : SqliteMigrationsSqlGenerator(dependencies, annotations)
{
    /// <summary>The provider rebuilds a table under this prefix.</summary>
    private const string RebuildPrefix = "ef_temp_";

    /// <summary>The tables that the migration under way has created or rebuilt.</summary>
    private readonly HashSet<string> _created = [];

    /// <summary>A rebuild drops a table's triggers, so they follow all other commands.</summary>
    public override IReadOnlyList<MigrationCommand> Generate(
        IReadOnlyList<MigrationOperation> operations, IModel? model = null,
        MigrationsSqlGenerationOptions options = MigrationsSqlGenerationOptions.Default)
    {
        _created.Clear();
        var commands = base.Generate(operations, model, options);
        MigrationOperation[] triggers =
        [
            .. from version in model?.GetRelationalModel().Tables.SelectMany(RowVersion.In) ?? []
               where version.MayBeOurs
               let drops = DropsAfterRenames(operations, version)
               where drops != "" || _created.Contains(version.Table) || operations.Any(operation => Adds(operation, version))
               select new SqlOperation { Sql = drops + version.CreateTriggers },
        ];
        return [.. commands, .. base.Generate(triggers, model, options)];
    }

    protected override void Generate(
        CreateTableOperation operation, IModel? model, MigrationCommandListBuilder builder, bool terminate = true)
    {
        string name = operation.Name.StartsWith(RebuildPrefix, StringComparison.Ordinal)
            ? operation.Name[RebuildPrefix.Length..]
            : operation.Name;
        _created.Add(name);
        var table = model?.GetRelationalModel().FindTable(name, operation.Schema);
        foreach (var column in operation.Columns)
            if (RowVersion.Of(table?.FindColumn(column.Name)) is { MayBeOurs: true } version) column.DefaultValueSql = version.NextSql;
        base.Generate(operation, model, builder, terminate);
    }

    protected override void CreateTableConstraints(CreateTableOperation operation, IModel? model, MigrationCommandListBuilder builder)
    {
        base.CreateTableConstraints(operation, model, builder);
        if (RulesOf(model) is { } server) builder.AppendLine(",").Append(ServerRules.MarkOf(server));
    }

    protected override void ColumnDefinition(
        string? schema, string table, string name, ColumnOperation operation, IModel? model, MigrationCommandListBuilder builder)
    {
        if (RulesOf(model) is not { } server)
        {
            base.ColumnDefinition(schema, table, name, operation, model, builder);
            return;
        }

        var type = StoredType.Named(operation.ColumnType ?? GetColumnType(schema, table, name, operation, model));
        if (type is not null) operation.Collation = type.Collation == "BINARY" ? null : type.Collation;
        if (operation.DefaultValueSql is { } sql) operation.DefaultValueSql = DefaultSql.For(sql, $"{table}.{name}", type, server);

        // EF Core fills a new required column with the default of the provider's type.
        if (operation.DefaultValue is "" && type?.Kind == ValueKind.OffsetTime) operation.DefaultValue = Converters.TextOf(default);
        if (operation.DefaultValue is "" && type?.Kind == ValueKind.Json) operation.DefaultValue = "{}";
        if (operation.DefaultValue is { } value && type is { Rounds: true }) operation.DefaultValue = type.Round(value);
        base.ColumnDefinition(schema, table, name, operation, model, builder);
        if (operation.ComputedColumnSql is null && type?.Check(SqlText.Quote(name)) is { } check)
            builder.Append($" CONSTRAINT {SqlText.Quote($"{name} is {type.Name}")} CHECK ({check})");
    }

    private static bool Adds(MigrationOperation operation, RowVersion version) =>
        operation is AddColumnOperation add && add.Table == version.Table && add.Name == version.Column;

    /// <summary>A trigger under its former name would count as one of the application.</summary>
    private static string DropsAfterRenames(IReadOnlyList<MigrationOperation> operations, RowVersion version)
    {
        string table = operations.OfType<RenameTableOperation>().LastOrDefault(rename => rename.NewName == version.Table)?.Name
            ?? version.Table;
        string column = operations.OfType<RenameColumnOperation>()
            .LastOrDefault(rename => rename.NewName == version.Column && (rename.Table == table || rename.Table == version.Table))?.Name
            ?? version.Column;
        return table == version.Table && column == version.Column ? "" : RowVersion.DropTriggersOf(table, column);
    }

    /// <summary>A migration that was written by hand has no model.</summary>
    private DatabaseServer? RulesOf(IModel? model) => ServerRules.Of(model ?? Dependencies.CurrentContext.Context.Model);
}
