using System.Data.Common;
using Cluster.Sqlite.EntityFrameworkCore.Rules;

namespace Cluster.Sqlite.EntityFrameworkCore.Copying;

/// <summary>Refuses a copy that would lose the source's rules, or leave some of its data behind without a word.</summary>
internal sealed class SourceSchema(DbContext source, CancellationToken cancellation)
{
    private DatabaseServer? Server => source.Database.ProviderName switch
    {
        "Npgsql.EntityFrameworkCore.PostgreSQL" => DatabaseServer.PostgreSql,
        "Microsoft.EntityFrameworkCore.SqlServer" => DatabaseServer.SqlServer,
        _ => null,
    };

    /// <summary>The schema and the name of each table. Null for a provider whose catalog is unknown.</summary>
    private string? TablesSql => Server switch
    {
        not null => "SELECT TABLE_SCHEMA, TABLE_NAME FROM INFORMATION_SCHEMA.TABLES "
            + "WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA NOT IN ('pg_catalog', 'information_schema')",
        _ when source.Database.IsSqlite() => "SELECT '', name FROM sqlite_master WHERE type = 'table' AND name NOT GLOB 'sqlite_*'",
        _ => null,
    };

    public void RequireRulesIn(DbContext target)
    {
        if (Server is not { } server || ServerRules.Of(target.Model) is not null) return;
        throw new InvalidOperationException(
            $"Nothing was copied, because the target's model lacks UseRulesOf(DatabaseServer.{server}). Without it, decimals and dates "
            + "compare as text, and lengths are not enforced. Add the call, replace the migrations, and create the target again.");
    }

    public async Task RequireAllInModelAsync(IEnumerable<string> leaveBehind)
    {
        var tables = source.Model.GetRelationalModel().Tables.ToList();
        var sql = source.GetService<ISqlGenerationHelper>();
        List<string> outside = [];
        foreach (var table in tables)
        {
            string select = $"SELECT * FROM {sql.DelimitIdentifier(table.Name, table.Schema)} WHERE 1 = 0";
            await ReadAsync(select, reader => outside.AddRange(Enumerable.Range(0, reader.FieldCount).Select(reader.GetName)
                .Where(name => !table.Columns.Any(column => IsSame(column.Name, name)))
                .Select(name => $"{table.Name}.{name}"))).ConfigureAwait(false);
        }

        if (TablesSql is { } catalog) await ReadAsync(catalog, AddTables).ConfigureAwait(false);
        var left = outside.Except(leaveBehind).Order(StringComparer.Ordinal).ToList();
        if (left is []) return;
        throw new InvalidOperationException(
            "Nothing was copied, because the source has tables or columns that its model lacks. Map them, or copy without them by "
            + $"passing leaveBehind: [{string.Join(", ", left.Select(name => $"\"{name}\""))}].");

        void AddTables(DbDataReader reader)
        {
            while (reader.Read())
            {
                var (schema, name) = (reader.GetString(0), reader.GetString(1));
                bool isKnown = tables.Exists(one => IsSame(one.Name, name) && (schema == "" || IsSame(one.Schema ?? schema, schema)));
                if (!isKnown && !name.StartsWith("__EFMigrations", StringComparison.Ordinal)) outside.Add(name);
            }
        }
    }

    private bool IsSame(string one, string other) =>
        one.Equals(other, Server == DatabaseServer.PostgreSql ? StringComparison.Ordinal : StringComparison.OrdinalIgnoreCase);

    private async Task ReadAsync(string sql, Action<DbDataReader> read)
    {
        var arguments = new RelationalCommandParameterObject(source.GetService<IRelationalConnection>(), null, null, source, null);
        var command = source.GetService<IRawSqlCommandBuilder>().Build(sql);
        var result = await command.ExecuteReaderAsync(arguments, cancellation).ConfigureAwait(false);
        await using var disposal = result.ConfigureAwait(false);
        read(result.DbDataReader);
    }
}
