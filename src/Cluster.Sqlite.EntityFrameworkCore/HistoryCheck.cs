namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>
/// Refuses to migrate if the SQLite provider's history table has a migration that the application's own history lacks, because that
/// migration would run twice. Up to 0.6.0, UseClusterSqlite wrote to the provider's table even if the application had its own.
/// </summary>
internal sealed class HistoryCheck(ICurrentDbContext current)
{
    /// <summary>The id and the version of EF Core. A table with more columns is the application's, whatever its name.</summary>
    private const long ProviderColumns = 2;

    private DbContext Context => current.Context;

    private string ProviderTable =>
        RelationalOptionsExtension.Extract(Context.GetService<IDbContextOptions>()).MigrationsHistoryTableName
        ?? HistoryRepository.DefaultTableName;

    public async Task RunAsync(IHistoryRepository own, bool isAsync, CancellationToken cancellation)
    {
        var call = ContextConnection.Of(Context).StartCall(isAsync, cancellation);
        string[] applied = await ReadProviderTableAsync(call).ConfigureAwait(false);
        if (applied is []) return;
        IReadOnlyList<HistoryRow> known;
        try
        {
            known = isAsync ? await own.GetAppliedMigrationsAsync(cancellation).ConfigureAwait(false) : own.GetAppliedMigrations();
        }
        catch (ClusterSqliteException error) when (error.SqliteErrorCode == SQLitePCL.raw.SQLITE_ERROR)
        {
            throw Refusal(own, applied[0], error); // It expects other columns in the same table.
        }

        if (applied.Except(known.Select(row => row.MigrationId)).FirstOrDefault() is { } lacking) throw Refusal(own, lacking, cause: null);
    }

    /// <summary>Only the migrations of this context, because others may share the table.</summary>
    private async Task<string[]> ReadProviderTableAsync(Call call)
    {
        var connection = ContextConnection.Of(Context);
        string countColumns = $"SELECT count(*) FROM pragma_table_info('{ProviderTable.Replace("'", "''")}')";
        if (await connection.RunAsync(countColumns, call).ConfigureAwait(false) is not [[ProviderColumns]]) return [];
        var rows = await connection.RunAsync($"SELECT * FROM {SqlText.Quote(ProviderTable)}", call).ConfigureAwait(false);
        var migrations = Context.GetService<IMigrationsAssembly>().Migrations;
        return [.. rows.Select(row => row[0]).OfType<string>().Where(migrations.ContainsKey)];
    }

    private InvalidOperationException Refusal(IHistoryRepository own, string migration, Exception? cause) => new(
        $"Nothing was migrated. The table {ProviderTable} says that the migration {migration} was applied, but {own.GetType().Name}, "
        + "the application's IHistoryRepository, does not find it. Move that table's rows into the application's history table. "
        + "If both have the same name, give it the columns that the application expects.",
        cause);
}
