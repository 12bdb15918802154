using Microsoft.EntityFrameworkCore.Sqlite.Migrations.Internal;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>The lock for migrations is their transaction's write lock. The SQLite provider's lock row would outlive its owner.</summary>
internal sealed class MigrationHistory(HistoryRepositoryDependencies dependencies) : SqliteHistoryRepository(dependencies)
{
    public override LockReleaseBehavior LockReleaseBehavior => LockReleaseBehavior.Transaction;

    public override IMigrationsDatabaseLock AcquireDatabaseLock() => new HeldByTransaction(this);

    public override Task<IMigrationsDatabaseLock> AcquireDatabaseLockAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(AcquireDatabaseLock());

    private sealed record HeldByTransaction(IHistoryRepository HistoryRepository) : IMigrationsDatabaseLock
    {
        public void Dispose()
        {
        }

        public ValueTask DisposeAsync() => default;
    }
}
