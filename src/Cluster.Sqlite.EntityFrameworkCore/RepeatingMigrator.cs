namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>A migrator that is started again after a failover or when another instance was quicker.</summary>
internal sealed class RepeatingMigrator(IMigrator migrator, ICurrentDbContext current) : IMigrator
{
    public void Migrate(string? targetMigration = null) => RunAsync(targetMigration, isAsync: false, default).GetAwaiter().GetResult();

    public Task MigrateAsync(string? targetMigration = null, CancellationToken cancellationToken = default) =>
        RunAsync(targetMigration, isAsync: true, cancellationToken);

    public string GenerateScript(string? fromMigration, string? toMigration, MigrationsSqlGenerationOptions options) =>
        migrator.GenerateScript(fromMigration, toMigration, options);

    public bool HasPendingModelChanges() => migrator.HasPendingModelChanges();

    private Task<bool> RunAsync(string? target, bool isAsync, CancellationToken cancellation) =>
        new SchemaStrategy(current.Context).RunAsync(new(isAsync, 0, cancellation), async () =>
        {
            if (isAsync) await migrator.MigrateAsync(target, cancellation).ConfigureAwait(false);
            else migrator.Migrate(target);
            return true;
        });
}
