using Microsoft.EntityFrameworkCore.Migrations.Internal;
using Microsoft.Extensions.DependencyInjection;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>EF Core's migrator, started again after a failover or when another instance was quicker.</summary>
internal sealed class RepeatingMigrator(IServiceProvider services, ICurrentDbContext current) : IMigrator
{
    private readonly Migrator _migrator = ActivatorUtilities.CreateInstance<Migrator>(services);

    public void Migrate(string? targetMigration = null) => RunAsync(targetMigration, isAsync: false, default).GetAwaiter().GetResult();

    public Task MigrateAsync(string? targetMigration = null, CancellationToken cancellationToken = default) =>
        RunAsync(targetMigration, isAsync: true, cancellationToken);

    public string GenerateScript(string? fromMigration, string? toMigration, MigrationsSqlGenerationOptions options) =>
        _migrator.GenerateScript(fromMigration, toMigration, options);

    public bool HasPendingModelChanges() => _migrator.HasPendingModelChanges();

    private Task<bool> RunAsync(string? target, bool isAsync, CancellationToken cancellation) =>
        new SchemaStrategy(current.Context).RunAsync(new(isAsync, 0, cancellation), async () =>
        {
            if (isAsync) await _migrator.MigrateAsync(target, cancellation).ConfigureAwait(false);
            else _migrator.Migrate(target);
            return true;
        });
}
