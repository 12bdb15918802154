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

    /// <summary>The provider's annotations of a key column.</summary>
    private const string InlinePrimaryKey = "Sqlite:InlinePrimaryKey", Autoincrement = "Sqlite:Autoincrement";

    /// <summary>The tables that the migration under way has created or rebuilt.</summary>
    private readonly HashSet<string> _created = [];

    /// <summary>A rebuild drops a table's triggers, so they follow all other commands.</summary>
    public override IReadOnlyList<MigrationCommand> Generate(
        IReadOnlyList<MigrationOperation> operations, IModel? model = null,
        MigrationsSqlGenerationOptions options = MigrationsSqlGenerationOptions.Default)
    {
        _created.Clear();
        var commands = base.Generate([.. operations.SelectMany(AfterRounding)], model, options);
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
        _created.Add(FinalName(operation.Name));
        var table = TableOf(model, operation.Name, operation.Schema);
        foreach (var column in operation.Columns)
            if (RowVersion.Of(table?.FindColumn(column.Name)) is { MayBeOurs: true } version) column.DefaultValueSql = version.ProposalSql;
        base.Generate(operation, model, builder, terminate);

        // A rebuilt table would count on from its highest row, and so generate the keys of deleted rows again.
        bool isCounted = operation.Columns.Exists(column => column[Autoincrement] is true);
        if (!terminate || !isCounted || RulesOf(model) is null || FinalName(operation.Name) == operation.Name) return;
        string former = FinalName(operation.Name).Replace("'", "''");
        builder.AppendLine(
            $"INSERT INTO sqlite_sequence SELECT '{RebuildPrefix}' || name, seq FROM sqlite_sequence WHERE name = '{former}';");
        EndStatement(builder);
    }

    protected override void CreateTableConstraints(CreateTableOperation operation, IModel? model, MigrationCommandListBuilder builder)
    {
        base.CreateTableConstraints(operation, model, builder);
        if (RulesOf(model) is { } server) builder.AppendLine(",").Append(ServerRules.MarkOf(server));
    }

    protected override void Generate(
        CreateIndexOperation operation, IModel? model, MigrationCommandListBuilder builder, bool terminate = true)
    {
        if (RulesOf(model) is { } server && operation.Filter is { } sql)
        {
            var table = TableOf(model, operation.Table, operation.Schema);
            SchemaSql.RequireSameMeaning(sql, $"The filter of the index {operation.Name}", table, result: null, server);
        }

        base.Generate(operation, model, builder, terminate);
    }

    protected override void CheckConstraint(AddCheckConstraintOperation operation, IModel? model, MigrationCommandListBuilder builder)
    {
        if (RulesOf(model) is { } server)
        {
            var table = TableOf(model, operation.Table, operation.Schema);
            SchemaSql.RequireSameMeaning(operation.Sql, $"The check {operation.Name}", table, result: null, server);
        }

        base.CheckConstraint(operation, model, builder);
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
        var owner = TableOf(model, table, schema);
        string column = $"{FinalName(table)}.{name}";
        bool isList = owner?.FindColumn(name)?.PropertyMappings.Any(mapping => mapping.Property.IsPrimitiveCollection) == true;
        if (operation.DefaultValueSql is { } sql) operation.DefaultValueSql = DefaultSql.For(sql, column, type, isList, server);
        if (operation.ComputedColumnSql is { } formula) SchemaSql.RequireSameMeaning(formula, $"The column {column}", owner, type, server);

        // The provider leaves out a key with a converter, which SQLite would then generate again after a delete or a rollback.
        if (operation[InlinePrimaryKey] is true && operation is { ColumnType: "INTEGER", DefaultValueSql: null }
            && owner?.FindColumn(name)?.PropertyMappings.Any(mapping => mapping.Property.ValueGenerated == ValueGenerated.OnAdd) == true)
        {
            operation[Autoincrement] = true;
        }

        // EF Core fills a new required column with the default of the provider's type.
        if (operation.DefaultValue is "" && type?.Kind == ValueKind.OffsetTime) operation.DefaultValue = Converters.TextOf(default);
        if (operation.DefaultValue is "" && type?.Kind == ValueKind.Json) operation.DefaultValue = isList ? "[]" : "{}";
        if (operation.DefaultValue is { } value && type is { Rounds: true }) operation.DefaultValue = type.Round(value);
        base.ColumnDefinition(schema, table, name, operation, model, builder);
        if (operation.ComputedColumnSql is null && type?.Check(SqlText.Quote(name)) is { } check)
            builder.Append($" CONSTRAINT {SqlText.Quote($"{name} is {type.Name}{type.Hint}")} CHECK ({check})");
    }

    private static string FinalName(string table) =>
        table.StartsWith(RebuildPrefix, StringComparison.Ordinal) ? table[RebuildPrefix.Length..] : table;

    private static ITable? TableOf(IModel? model, string? name, string? schema) =>
        name is null ? null : model?.GetRelationalModel().FindTable(FinalName(name), schema);

    /// <summary>A rebuild copies values as they are, so a decimal that loses places is rounded first.</summary>
    private static MigrationOperation[] AfterRounding(MigrationOperation operation)
    {
        if (operation is not AlterColumnOperation { ComputedColumnSql: null, OldColumn.ComputedColumnSql: null } alter
            || StoredType.Named(alter.ColumnType) is not { Kind: ValueKind.Decimal, Scale: { } scale }
            || StoredType.Named(alter.OldColumn.ColumnType) is not { Kind: ValueKind.Decimal } former || former.Scale <= scale)
        {
            return [operation];
        }

        string column = SqlText.Quote(alter.Name);
        string rounded = $"{RuleFunctions.Round}({column}, {scale}, {(int)MidpointRounding.AwayFromZero})";
        return [new SqlOperation { Sql = $"UPDATE {SqlText.Quote(alter.Table)} SET {column} = {rounded};" }, operation];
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
