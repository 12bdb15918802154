namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>The lock for migrations is their transaction's write lock. The SQLite provider's lock row would outlive its owner.</summary>
/// <param name="table">The SQLite provider's, or the application's own.</param>
/// <param name="check">Null unless the table is the application's own.</param>
internal sealed class MigrationHistory(IHistoryRepository table, HistoryCheck? check) : IHistoryRepository
{
    public LockReleaseBehavior LockReleaseBehavior => LockReleaseBehavior.Transaction;

    public IMigrationsDatabaseLock AcquireDatabaseLock() => new HeldByTransaction(this);

    public Task<IMigrationsDatabaseLock> AcquireDatabaseLockAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(AcquireDatabaseLock());

    public bool Exists() => table.Exists();

    public Task<bool> ExistsAsync(CancellationToken cancellationToken = default) => table.ExistsAsync(cancellationToken);

    public void Create() => table.Create();

    public Task CreateAsync(CancellationToken cancellationToken = default) => table.CreateAsync(cancellationToken);

    /// <summary>The migrator calls this before it reads the history.</summary>
    public bool CreateIfNotExists()
    {
        bool isNew = table.CreateIfNotExists();
        check?.RunAsync(table, isAsync: false, CancellationToken.None).GetAwaiter().GetResult();
        return isNew;
    }

    /// <inheritdoc cref="CreateIfNotExists"/>
    public async Task<bool> CreateIfNotExistsAsync(CancellationToken cancellationToken = default)
    {
        bool isNew = await table.CreateIfNotExistsAsync(cancellationToken).ConfigureAwait(false);
        if (check is not null) await check.RunAsync(table, isAsync: true, cancellationToken).ConfigureAwait(false);
        return isNew;
    }

    public IReadOnlyList<HistoryRow> GetAppliedMigrations() => table.GetAppliedMigrations();

    public Task<IReadOnlyList<HistoryRow>> GetAppliedMigrationsAsync(CancellationToken cancellationToken = default) =>
        table.GetAppliedMigrationsAsync(cancellationToken);

    public string GetCreateScript() => table.GetCreateScript();

    public string GetCreateIfNotExistsScript() => table.GetCreateIfNotExistsScript();

    public string GetInsertScript(HistoryRow row) => table.GetInsertScript(row);

    public string GetDeleteScript(string migrationId) => table.GetDeleteScript(migrationId);

    public string GetBeginIfNotExistsScript(string migrationId) => table.GetBeginIfNotExistsScript(migrationId);

    public string GetBeginIfExistsScript(string migrationId) => table.GetBeginIfExistsScript(migrationId);

    public string GetEndIfScript() => table.GetEndIfScript();

    private sealed record HeldByTransaction(IHistoryRepository HistoryRepository) : IMigrationsDatabaseLock
    {
        public void Dispose()
        {
        }

        public ValueTask DisposeAsync() => default;
    }
}
